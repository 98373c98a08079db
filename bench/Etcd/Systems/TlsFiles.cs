using System.Diagnostics;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>The files that <c>dengine certs init</c> writes. Both systems get the same certificates, so their handshakes and keys are comparable.</summary>
internal sealed record TlsFiles(string Directory)
{
    public string Authority => Path.Combine(Directory, "ca.pem");

    public string NodeCertificate => Path.Combine(Directory, "node.pem");

    public string NodeKey => Path.Combine(Directory, "node-key.pem");

    /// <exception cref="IOException">The command has failed.</exception>
    public static TlsFiles Create(string executable, DirectoryInfo data)
    {
        var files = new TlsFiles(Path.Combine(data.FullName, Path.GetRandomFileName()));
        string[] arguments = ["certs", "init", files.Directory, "127.0.0.1", "--client-name", "root"];
        using Process process = Process.Start(new ProcessStartInfo(executable, arguments) { RedirectStandardOutput = true })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 ? files : throw new IOException($"`dengine certs init` exited with code {process.ExitCode}. {output}");
    }

    /// <summary>
    /// Returns the TLS options for HTTP and gRPC clients. If <paramref name="asRoot"/> is true, the client presents the certificate of the root user.
    /// </summary>
    public SslClientAuthenticationOptions ClientOptions(bool asRoot = false)
    {
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(Authority);
        return new SslClientAuthenticationOptions
        {
            CertificateChainPolicy = trust,
            ClientCertificates = asRoot
                ? [X509Certificate2.CreateFromPemFile(Path.Combine(Directory, "client.pem"), Path.Combine(Directory, "client-key.pem"))]
                : null,
        };
    }
}
