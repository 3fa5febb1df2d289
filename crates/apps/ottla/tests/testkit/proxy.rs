//! A TCP proxy that can change a broker's responses.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::thread;

/// Listens on `address` and proxies to `broker` until the test process ends. `edit` gets each request and its
/// response, both without the size prefix. Every request must have a response.
pub(crate) fn start(address: &str, broker: &str, edit: impl Fn(&[u8], &mut [u8]) + Clone + Send + 'static) {
    let listener = TcpListener::bind(address).unwrap();
    let broker = broker.to_owned();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let broker = broker.clone();
            let edit = edit.clone();
            thread::spawn(move || forward(&client, &broker, edit));
        }
    });
}

/// Returns when either side closes its connection.
fn forward(client: &TcpStream, broker: &str, edit: impl Fn(&[u8], &mut [u8])) -> io::Result<()> {
    let broker = TcpStream::connect(broker)?;
    client.set_nodelay(true)?;
    broker.set_nodelay(true)?;
    loop {
        let request = read_frame(client)?;
        write_frame(&broker, &request)?;
        let mut response = read_frame(&broker)?;
        edit(&request, &mut response);
        write_frame(client, &response)?;
    }
}

fn read_frame(mut stream: &TcpStream) -> io::Result<Vec<u8>> {
    let mut size = [0; 4];
    stream.read_exact(&mut size)?;
    let mut frame = vec![0; u32::from_be_bytes(size) as usize];
    stream.read_exact(&mut frame)?;
    Ok(frame)
}

fn write_frame(mut stream: &TcpStream, frame: &[u8]) -> io::Result<()> {
    stream.write_all(&[&u32::try_from(frame.len()).unwrap().to_be_bytes()[..], frame].concat())
}
