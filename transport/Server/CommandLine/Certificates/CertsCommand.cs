using System.CommandLine;
using System.Text;
using DEngine.Platform;
using DEngine.Server.CommandLine.Shared;
using DEngine.Storage.Disk;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary><c>certs init</c>: all that a cluster needs for mutual TLS.</summary>
internal sealed class CertsCommand(Terminal terminal)
{
    /// <summary>Apple's systems refuse a server's certificate that lives longer.</summary>
    private const int DaysDefault = 824;
    private const int DaysMax = 36_500;
    private const int NameCharactersMax = 64;

    /// <summary>For machines whose clocks are behind.</summary>
    private static readonly TimeSpan Backdating = TimeSpan.FromHours(1);

    private static readonly string[] Loopback = ["localhost", "127.0.0.1", "::1"];

    private readonly Argument<string> _directory = new("DIRECTORY") { Description = "Where the files go; it is made if it is missing" };
    private readonly Argument<string[]> _hosts = new("HOST")
    {
        Description = $"Every name and address at which a node is reached, such as node1, 10.0.0.1 or *.example.com. When left out: {string.Join(", ", Loopback)}",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<int> _days = new("--days")
    {
        Description = "How long the certificates are valid",
        HelpName = "N",
        DefaultValueFactory = _ => DaysDefault,
        CustomParser = WholeNumber.From(1),
    };

    private readonly Option<string> _client = new("--client-name") { Description = "The common name in client.pem", HelpName = "NAME", DefaultValueFactory = _ => "client" };
    private readonly Option<bool> _keepsKey = new("--keep-ca-key") { Description = "Also write ca-key.pem, with which openssl can issue further certificates" };

    public Command Build()
    {
        Command init = new("init", "Write a new authority (ca.pem), a certificate for all nodes (node.pem, node-key.pem) and one for a client (client.pem, client-key.pem)")
        {
            _directory, _hosts, _days, _client, _keepsKey,
        };
        init.SetAction(Run);
        return new Command("certs", "Make certificates for TLS") { init };
    }

    private int Run(ParseResult parsed)
    {
        (string directory, int days, string client) = (parsed.GetValue(_directory)!, parsed.GetValue(_days), parsed.GetValue(_client)!);
        string[] given = [.. (parsed.GetValue(_hosts) ?? []).SelectMany(hosts => hosts.Split(',', StringSplitOptions.TrimEntries))];
        if (Array.Find(given, host => ToHost(host) is null) is { } wrong)
            return terminal.Fail(ExitCode.WrongUse, $"HOST: found {ScreenText.Quote(wrong)}, allowed: a host's name or an IP address, such as node1, 10.0.0.1 or *.example.com");
        if (days > DaysMax)
            return terminal.Fail(ExitCode.WrongUse, $"--days: found {days}, allowed: 1 to {DaysMax}");
        if (client.Length is 0 or > NameCharactersMax)
            return terminal.Fail(ExitCode.WrongUse, $"--client-name: found {client.Length} characters, allowed: 1 to {NameCharactersMax}");
        if (OpenSsl.IsMissing)
            return terminal.Fail(ExitCode.WrongUse, OpenSsl.Needed("making certificates"));

        string[] hosts = given.Length == 0 ? Loopback : [.. given.Select(host => ToHost(host)!).Distinct()];
        (DateTimeOffset from, DateTimeOffset until) = (DateTimeOffset.UtcNow - Backdating, DateTimeOffset.UtcNow.AddDays(days));
        using CertificateAuthority authority = new(from, until);
        IssuedCertificate node = authority.Issue("dengine node", hosts, from, until);
        IssuedCertificate user = authority.Issue(client, [], from, until);
        List<(string Name, string Text)> files =
            [("ca.pem", authority.Root.Certificate), ("node.pem", node.Certificate), ("node-key.pem", node.Key), ("client.pem", user.Certificate), ("client-key.pem", user.Key)];
        if (parsed.GetValue(_keepsKey))
            files.Add(("ca-key.pem", authority.Root.Key));
        if (files.Select(file => PathOf(file.Name)).FirstOrDefault(Path.Exists) is { } taken)
            return terminal.Fail(ExitCode.WrongUse, $"{taken} is there already, and nothing was written; name a new directory");
        if (Write(directory, files) is { } failure)
            return terminal.Fail(ExitCode.WrongUse, $"nothing was written to {ScreenText.Quote(directory)}: {failure}");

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

    /// <summary>A node's address may be given with its port. Null: it is no host.</summary>
    private static string? ToHost(string text)
    {
        if (text.StartsWith("*.", StringComparison.Ordinal))
            return ToHost(text[2..]) is { } domain && Uri.CheckHostName(domain) == UriHostNameType.Dns ? $"*.{domain}" : null;
        return NodeAddress.TryParse($"{text}:1", out NodeAddress address) || NodeAddress.TryParse($"[{text}]:1", out address)
            || ConnectionString.ParseEndpoint(text, out address) is null ? address.Host : null;
    }

    /// <summary>All files or none. Only their owner may read the keys.</summary>
    /// <returns>Why not; null: they are written.</returns>
    private static string? Write(string directory, List<(string Name, string Text)> files)
    {
        List<string> written = [];
        try
        {
            Directory.CreateDirectory(directory);
            foreach ((string name, string text) in files)
            {
                FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
                if (!OperatingSystem.IsWindows() && name.EndsWith("-key.pem", StringComparison.Ordinal))
                    options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
                using FileStream file = new(Path.Combine(directory, name), options);
                written.Add(file.Name);
                file.Write(Encoding.ASCII.GetBytes(text));
            }

            return null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            written.ForEach(path => Cleanup.Try(() => File.Delete(path)));
            return error.Message;
        }
    }
}
