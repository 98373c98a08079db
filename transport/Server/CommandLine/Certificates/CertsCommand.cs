using System.CommandLine;
using DEngine.Platform;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>The <c>certs init</c> command, which creates everything that a cluster needs for mutual TLS.</summary>
internal sealed class CertsCommand(Terminal terminal)
{
    private static readonly string[] Loopback = ["localhost", "127.0.0.1", "::1"];

    private readonly Argument<string> _directory = new("DIRECTORY") { Description = "The output directory, which is created if it does not exist" };
    private readonly Argument<string[]> _hosts = new("HOST")
    {
        Description = "Every host name and IP address at which a node is reached, such as node1, 10.0.0.1 or *.example.com. "
            + $"Default: {string.Join(", ", Loopback)}",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<int> _days = CertificateTerms.MakeDays("How long the certificates are valid");
    private readonly Option<string> _client = new("--client-name")
    {
        Description = "The common name in client.pem",
        HelpName = "NAME",
        DefaultValueFactory = _ => "client",
    };
    private readonly Option<bool> _keepsKey = new("--keep-ca-key")
    {
        Description = "Also write the CA's private key (ca-key.pem), which `certs issue` needs to issue more certificates",
    };

    public Command Build()
    {
        Command init = new("init",
            "Create a certificate authority (ca.pem), a certificate for all nodes (node.pem, node-key.pem) and one for a client (client.pem, client-key.pem)")
        {
            _directory, _hosts, _days, _client, _keepsKey,
        };
        init.SetAction(Run);
        return new Command("certs", "Create TLS certificates") { init, new IssueCertificateCommand(terminal).Build() };
    }

    private int Run(ParseResult parsed)
    {
        (string directory, int days, string client) = (parsed.GetValue(_directory)!, parsed.GetValue(_days), parsed.GetValue(_client)!);
        if ((CertificateTerms.ReadHosts("HOST", parsed.GetValue(_hosts), out string[] given)
            ?? CertificateTerms.ValidateDays(days) ?? CertificateTerms.ValidateName("--client-name", client)) is { } error)
            return terminal.Fail(ExitCode.UsageError, error);
        if (OpenSsl.IsMissing)
            return terminal.Fail(ExitCode.UsageError, OpenSsl.Needed("creating certificates"));

        string[] hosts = given.Length == 0 ? Loopback : given;
        (DateTimeOffset from, DateTimeOffset until) = (DateTimeOffset.UtcNow - CertificateTerms.Backdating, DateTimeOffset.UtcNow.AddDays(days));
        using CertificateAuthority authority = new(from, until);
        IssuedCertificate node = authority.Issue("dengine node", hosts, from, until);
        IssuedCertificate user = authority.Issue(client, [], from, until);
        List<(string Name, string Text)> files =
        [
            (CertificateFileWriter.Authority, authority.Root.Certificate),
            ("node.pem", node.Certificate), ("node-key.pem", node.Key), ("client.pem", user.Certificate), ("client-key.pem", user.Key),
        ];
        if (parsed.GetValue(_keepsKey))
            files.Add((CertificateFileWriter.AuthorityKey, authority.Root.Key));
        if (CertificateFileWriter.Write(directory, files, "specify a new directory") is { } failure)
            return terminal.Fail(ExitCode.UsageError, failure);

        terminal.Out.WriteLine($"""
            Wrote {string.Join(", ", files.Select(file => file.Name))}; for {string.Join(", ", hosts)}, valid until {CertificateChecks.Show(until.UtcDateTime)}.

            Add this to each node's configuration:
              [tls]
              enable_tls = true
              enable_mtls = true
              certificate_authority_root_path = '{PathOf("ca.pem")}'
              server_certificate_path = '{PathOf("node.pem")}'
              server_private_key_path = '{PathOf("node-key.pem")}'

            Pass these options to a client (dengine, etcdctl or curl):
              --cacert '{PathOf("ca.pem")}' --cert '{PathOf("client.pem")}' --key '{PathOf("client-key.pem")}'
            """);
        return ExitCode.Done;

        string PathOf(string name) => Path.GetFullPath(Path.Combine(directory, name));
    }
}
