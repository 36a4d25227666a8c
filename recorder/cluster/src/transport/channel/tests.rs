use recorder_system::runtime;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::*;

/// Answers this many requests on a connection, and then takes no more.
async fn serve(listener: &TcpListener, requests: usize) {
    let (socket, _) = listener.accept().await.unwrap();
    let mut connection = h2::server::handshake(socket).await.unwrap();
    for _ in 0..requests {
        let (_, mut respond) = connection.accept().await.unwrap().unwrap();
        respond.send_response(Response::new(()), true).unwrap();
    }
    connection.graceful_shutdown();
    while connection.accept().await.is_some() {}
}

/// Calls a server that answers with this HTTP status, payload and gRPC status, which is in the headers if there is no
/// payload. Then it also resets the stream, whose request it has not read.
async fn call(http: u16, parts: &[usize], grpc: Option<&'static str>) -> Result<usize, Code> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let channel = Channel::new(&Sockets::default(), listener.local_addr().unwrap().into(), None);
    let serving = async {
        let mut connection = h2::server::handshake(listener.accept().await.unwrap().0).await.unwrap();
        let (request, mut respond) = connection.accept().await.unwrap().unwrap();
        let status = grpc.map(|code| (Status::GRPC_STATUS, code.parse().unwrap())).into_iter().collect();
        let mut head = Response::builder().status(http).body(()).unwrap();
        if parts.is_empty() {
            *head.headers_mut() = status;
            respond.send_response(head, true).unwrap();
            drop((request, respond));
        } else {
            let mut payload = respond.send_response(head, false).unwrap();
            parts.iter().for_each(|bytes| payload.send_data(vec![7; *bytes].into(), false).unwrap());
            payload.send_trailers(status).unwrap();
        }
        while connection.accept().await.is_some() {}
    };
    tokio::select! {
        () = serving => panic!("the connection has ended"),
        answer = channel.call(Request::new(()).into_parts().0, vec![0; 1 << 20].into(), 8 << 20) => {
            answer.map(|payload| payload.len()).map_err(|status| status.code())
        }
    }
}

#[test]
fn a_call_succeeds_only_with_the_status_ok() {
    runtime().unwrap().block_on(async {
        // More than the member may send before it is read.
        assert_eq!(call(200, &[5, 6 << 20], Some("0")).await, Ok(5 + (6 << 20)));
        assert_eq!(call(200, &[8 << 20, 1], Some("0")).await, Err(Code::OutOfRange));
        assert_eq!(call(200, &[], Some("8")).await, Err(Code::ResourceExhausted));
        assert_eq!(call(200, &[5], Some("7")).await, Err(Code::PermissionDenied));
        assert_eq!(call(200, &[5], None).await, Err(Code::Unknown));
        assert_eq!(call(404, &[5], None).await, Err(Code::Unimplemented));
        assert_eq!(call(503, &[], None).await, Err(Code::Unavailable));
    });
}

// Frames are written by hand below, because h2's server sends nothing on a stream that was reset.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const END_HEADERS: u8 = 4;
/// `:status: 200` in HPACK.
const STATUS_OK: &[u8] = &[0x88];

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

async fn accept_http2(listener: &TcpListener) -> TcpStream {
    let (mut socket, _) = listener.accept().await.unwrap();
    socket.read_exact(&mut [0; 24]).await.unwrap();
    socket.write_all(&frame(SETTINGS, 0, 0, &[])).await.unwrap();
    socket
}

async fn skip_to_frame(socket: &mut TcpStream, kind: u8, stream: u32) {
    loop {
        let length_and_kind = socket.read_u32().await.unwrap();
        let _flags = socket.read_u8().await.unwrap();
        let frame_stream = socket.read_u32().await.unwrap();
        socket.read_exact(&mut vec![0; length_and_kind as usize >> 8]).await.unwrap();
        if length_and_kind as u8 == kind && frame_stream == stream {
            return;
        }
    }
}

/// Cancels requests, and sends one more, whose response follows the late responses to all of them.
async fn request_after_cancelling(requests: u32, frames_per_response: usize) -> Result<(), Status> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let channel = Channel::new(&Sockets::default(), listener.local_addr().unwrap().into(), None);
    let (received, mut next_received) = tokio::sync::mpsc::unbounded_channel();
    tokio::spawn(async move {
        let mut socket = accept_http2(&listener).await;
        let mut responses = Vec::new();
        for stream in (0..=requests).map(|request| 2 * request + 1) {
            skip_to_frame(&mut socket, HEADERS, stream).await;
            received.send(()).unwrap();
            responses.extend(frame(HEADERS, END_HEADERS, stream, STATUS_OK));
            responses.extend(frame(DATA, 0, stream, &[0]).repeat(frames_per_response));
        }
        let (mut reader, mut writer) = socket.split();
        let mut sink = tokio::io::sink();
        tokio::join!(writer.write_all(&responses), tokio::io::copy(&mut reader, &mut sink))
    });
    for _ in 0..requests {
        tokio::select! {
            _ = channel.clone().send(Request::new(Body::empty())) => panic!("nothing was sent yet"),
            _ = next_received.recv() => {}
        }
    }
    channel.send(Request::new(Body::empty())).await.map(drop)
}

#[test]
fn late_responses_do_not_close_the_connection() {
    runtime().unwrap().block_on(async {
        request_after_cancelling(1200, 1).await.expect("h2 has forgotten these streams");
        request_after_cancelling(1, 12_000).await.expect("h2 remembers this stream");
    });
}

#[test]
fn data_are_followed_by_a_ping_even_if_no_request_reads_them() {
    runtime().unwrap().block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let channel = Channel::new(&Sockets::default(), listener.local_addr().unwrap().into(), None);
        let serving = tokio::time::timeout(Duration::from_secs(30), async {
            let mut socket = accept_http2(&listener).await;
            skip_to_frame(&mut socket, HEADERS, 1).await;
            let response = [frame(HEADERS, END_HEADERS, 1, STATUS_OK), frame(DATA, 0, 1, &[0])];
            socket.write_all(&response.concat()).await.unwrap();
            skip_to_frame(&mut socket, PING, 0).await;
        });
        let (served, _response) = tokio::join!(serving, channel.clone().send(Request::new(Body::empty())));
        served.expect("a ping arrives");
    });
}

#[test]
fn requests_after_the_end_of_a_connection_go_to_a_new_one() {
    runtime().unwrap().block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let channel = Channel::new(&Sockets::default(), address.into(), None);
        let request = || channel.clone().send(Request::new(Body::empty()));
        let serving = async {
            serve(&listener, 2).await;
            serve(&listener, 1).await;
            drop(listener);
        };
        let asking = async {
            for _ in 0..2 {
                request().await.unwrap();
            }
            // Until the end of the first connection has arrived.
            while channel.connecting().peek().is_some_and(|made| !made.as_ref().unwrap().task.handle.is_finished()) {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            request().await.unwrap();
        };
        tokio::join!(serving, asking);
        let refused = request().await.unwrap_err();
        assert_eq!(refused.code(), tonic::Code::Unavailable, "{refused}");
        assert!(std::error::Error::source(&refused).is_some_and(|source| source.is::<ConnectError>()));
    });
}

mod timed {
    use super::*;

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn data_keep_a_connection_alive_while_a_pong_is_late() {
        runtime().unwrap().block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let keepalive = Keepalive::new(Duration::from_millis(100));
            let channel = Channel::new(&Sockets::default(), listener.local_addr().unwrap().into(), Some(keepalive));
            let serving = async {
                let mut socket = accept_http2(&listener).await;
                skip_to_frame(&mut socket, PING, 0).await;
                for data in [frame(SETTINGS, 0, 0, &[]), frame(HEADERS, END_HEADERS, 1, STATUS_OK)] {
                    tokio::time::sleep(keepalive.timeout.mul_f64(0.55)).await;
                    socket.write_all(&data).await.unwrap();
                }
                socket
            };
            let (_socket, response) = tokio::join!(serving, channel.send(Request::new(Body::empty())));
            response.unwrap();
        });
    }
}
