using System.CommandLine;
using DEngine.Platform;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary><c>certs init</c>: all that a cluster needs for mutual TLS.</summary>
internal sealed class CertsCommand(Terminal terminal)
{
    private static readonly string[] Loopback = ["localhost", "127.0.0.1", "::1"];

    private readonly Argument<string> _directory = new("DIRECTORY") { Description = "Where the files go; it is made if it is missing" };
    private readonly Argument<string[]> _hosts = new("HOST")
    {
        Description = $"Every name and address at which a node is reached, such as node1, 10.0.0.1 or *.example.com. When left out: {string.Join(", ", Loopback)}",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<int> _days = CertificateTerms.MakeDays("How long the certificates are valid");
    private readonly Option<string> _client = new("--client-name") { Description = "The common name in client.pem", HelpName = "NAME", DefaultValueFactory = _ => "client" };
    private readonly Option<bool> _keepsKey = new("--keep-ca-key") { Description = "Also write ca-key.pem, with which `certs issue` makes further certificates" };

    public Command Build()
    {
        Command init = new("init", "Write a new authority (ca.pem), a certificate for all nodes (node.pem, node-key.pem) and one for a client (client.pem, client-key.pem)")
        {
            _directory, _hosts, _days, _client, _keepsKey,
        };
        init.SetAction(Run);
        return new Command("certs", "Make certificates for TLS") { init, new IssueCertificateCommand(terminal).Build() };
    }

    private int Run(ParseResult parsed)
    {
        (string directory, int days, string client) = (parsed.GetValue(_directory)!, parsed.GetValue(_days), parsed.GetValue(_client)!);
        if ((CertificateTerms.ReadHosts("HOST", parsed.GetValue(_hosts), out string[] given)
            ?? CertificateTerms.MistakeInDays(days) ?? CertificateTerms.MistakeInName("--client-name", client)) is { } mistake)
            return terminal.Fail(ExitCode.WrongUse, mistake);
        if (OpenSsl.IsMissing)
            return terminal.Fail(ExitCode.WrongUse, OpenSsl.Needed("making certificates"));

        string[] hosts = given.Length == 0 ? Loopback : given;
        (DateTimeOffset from, DateTimeOffset until) = (DateTimeOffset.UtcNow - CertificateTerms.Backdating, DateTimeOffset.UtcNow.AddDays(days));
        using CertificateAuthority authority = new(from, until);
        IssuedCertificate node = authority.Issue("dengine node", hosts, from, until);
        IssuedCertificate user = authority.Issue(client, [], from, until);
        List<(string Name, string Text)> files =
        [
            (CertificateFiles.Authority, authority.Root.Certificate),
            ("node.pem", node.Certificate), ("node-key.pem", node.Key), ("client.pem", user.Certificate), ("client-key.pem", user.Key),
        ];
        if (parsed.GetValue(_keepsKey))
            files.Add((CertificateFiles.AuthorityKey, authority.Root.Key));
        if (CertificateFiles.Write(directory, files, "name a new directory") is { } failure)
            return terminal.Fail(ExitCode.WrongUse, failure);

        terminal.Out.WriteLine($"""
            Wrote {string.Join(", ", files.Select(file => file.Name))}; for {string.Join(", ", hosts)}, until {CertificateChecks.Show(until.UtcDateTime)}.

            Each node's configuration:
              [tls]
              enable_tls = true
              enable_mtls = true
              certificate_authority_root_path = '{PathOf("ca.pem")}'
              server_certificate_path = '{PathOf("node.pem")}'
              server_private_key_path = '{PathOf("node-key.pem")}'

            A client (dengine, etcdctl or curl):
              --cacert '{PathOf("ca.pem")}' --cert '{PathOf("client.pem")}' --key '{PathOf("client-key.pem")}'
            """);
        return ExitCode.Done;

        string PathOf(string name) => Path.GetFullPath(Path.Combine(directory, name));
    }
}
