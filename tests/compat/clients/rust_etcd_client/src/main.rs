// SPDX-License-Identifier: Apache-2.0

//! Uses each member through the crate etcd-client.

use std::env::var;
use std::error::Error;
use std::fs::read;
use std::time::Duration;

use etcd_client::{
    Certificate, Client, Compare, CompareOp, ConnectOptions, Identity, LockOptions, PutOptions,
    TlsOptions, Txn, TxnOp,
};
use tokio::time::timeout;

const LIMIT: Duration = Duration::from_secs(20);

fn options() -> Result<ConnectOptions, Box<dyn Error>> {
    let options = ConnectOptions::new().with_timeout(LIMIT);
    let Ok(authority) = var("CACERT") else {
        return Ok(options);
    };
    let identity = Identity::from_pem(read(var("CERT")?)?, read(var("KEY")?)?);
    let tls = TlsOptions::new()
        .ca_certificate(Certificate::from_pem(read(authority)?))
        .identity(identity);
    Ok(options.with_tls(tls))
}

async fn keys_and_values(client: &mut Client, key: &str) -> Result<(), Box<dyn Error>> {
    client.put(key, "1", None).await?;
    let read = client.get(key, None).await?;
    assert_eq!(read.kvs()[0].value(), b"1");
    let txn = Txn::new()
        .when([Compare::value(key, CompareOp::Equal, "1")])
        .and_then([TxnOp::put(key, "2", None)]);
    assert!(client.txn(txn).await?.succeeded());

    let mut events = client.watch(format!("{key}/watched"), None).await?;
    client.put(format!("{key}/watched"), "new", None).await?;
    loop {
        let message = timeout(LIMIT, events.message())
            .await??
            .expect("the watch ended");
        if let Some(event) = message.events().first() {
            assert_eq!(event.kv().expect("no key").value(), b"new");
            return Ok(());
        }
    }
}

async fn leases(client: &mut Client, key: &str) -> Result<(), Box<dyn Error>> {
    let lease = client.lease_grant(60, None).await?.id();
    client
        .put(key, "1", Some(PutOptions::new().with_lease(lease)))
        .await?;
    let (mut keeper, mut renewals) = client.lease_keep_alive(lease).await?;
    keeper.keep_alive().await?;
    let renewal = timeout(LIMIT, renewals.message())
        .await??
        .expect("the keep-alive ended");
    assert_eq!(renewal.ttl(), 60);

    let name = format!("{key}/lock");
    let lock = client
        .lock(name.clone(), Some(LockOptions::new().with_lease(lease)))
        .await?;
    assert!(lock.key().starts_with(name.as_bytes()));
    client.unlock(lock.key()).await?;
    client.lease_revoke(lease).await?;
    assert!(client.get(key, None).await?.kvs().is_empty());
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let endpoints = var("ENDPOINTS")?;
    for endpoint in endpoints.split(',') {
        let url = format!("{}://{endpoint}", var("SCHEME")?);
        let mut client = Client::connect([url], Some(options()?)).await?;
        keys_and_values(&mut client, &format!("rust/{endpoint}/a")).await?;
        leases(&mut client, &format!("rust/{endpoint}/leased")).await?;
        let members = client.member_list().await?;
        assert_eq!(members.members().len(), endpoints.split(',').count());
    }
    Ok(())
}
