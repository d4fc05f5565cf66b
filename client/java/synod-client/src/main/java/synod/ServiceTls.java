package synod;

import java.security.SecureRandom;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLContextSpi;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLServerSocketFactory;
import javax.net.ssl.SSLSessionContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;

/**
 * Makes TLS engines verify a service's name, whichever address they connect to. SNI alone is not enough: if a certificate
 * lacks that name, Java also accepts one for the peer's address.
 */
final class ServiceTls extends SSLContextSpi {
    private final SSLContext base;
    private final String service;

    private ServiceTls(SSLContext base, String service) {
        this.base = base;
        this.service = service;
    }

    static SSLContext wrap(SSLContext base, String service) {
        return new SSLContext(new ServiceTls(base, service), base.getProvider(), base.getProtocol()) {};
    }

    @Override
    protected SSLEngine engineCreateSSLEngine(String host, int port) {
        return base.createSSLEngine(service, port);
    }

    @Override
    protected SSLEngine engineCreateSSLEngine() {
        return base.createSSLEngine(service, -1);
    }

    @Override
    protected SSLParameters engineGetDefaultSSLParameters() {
        return base.getDefaultSSLParameters();
    }

    @Override
    protected SSLParameters engineGetSupportedSSLParameters() {
        return base.getSupportedSSLParameters();
    }

    @Override
    protected SSLSessionContext engineGetClientSessionContext() {
        return base.getClientSessionContext();
    }

    @Override
    protected SSLSessionContext engineGetServerSessionContext() {
        return base.getServerSessionContext();
    }

    @Override
    protected void engineInit(KeyManager[] keys, TrustManager[] trust, SecureRandom random) {
        throw new UnsupportedOperationException();
    }

    @Override
    protected SSLSocketFactory engineGetSocketFactory() {
        throw new UnsupportedOperationException();
    }

    @Override
    protected SSLServerSocketFactory engineGetServerSocketFactory() {
        throw new UnsupportedOperationException();
    }
}
