using System.CommandLine;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Platform;
using DEngine.Server.CommandLine.Shared;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>The <c>certs issue</c> command, which issues another certificate from the cluster secret, or from a CA whose key was kept.</summary>
internal sealed class IssueCertificateCommand(Terminal terminal)
{
    private readonly Argument<string> _directory = new("DIRECTORY")
    {
        Description = $"The directory with the certificate authority (CA): {CertificateFileWriter.Authority} and {CertificateFileWriter.AuthorityKey}. "
            + $"With a secret, the directory to which {CertificateFileWriter.Authority} is written",
    };
    private readonly Argument<string> _name = new("NAME")
    {
        Description = "The common name (CN), which is the user name for authentication. The output files are NAME.pem and NAME-key.pem",
    };
    private readonly Option<string[]> _hosts = new("--node-hosts")
    {
        Description = "Issue a node certificate for these host names and IP addresses. Its holder can join the cluster, and so has full access",
        HelpName = "HOST,…",
    };

    private readonly Option<int> _days = CertificateTerms.MakeDays("How long the certificate is valid; it never outlives the CA certificate");
    private readonly Option<string?> _out = new("--out")
    {
        Description = "The output directory, which is created if it does not exist. Default: DIRECTORY",
        HelpName = "DIR",
    };

    private readonly SecretArgument _secret = new(terminal);

    public Command Build()
    {
        Command command = new("issue",
            "Issue a client or node certificate from the cluster's secret, or from a CA whose private key was kept")
        {
            _directory, _name, _hosts, _days, _out, _secret.File,
        };
        command.SetAction(Run);
        return command;
    }

    private int Run(ParseResult parsed)
    {
        (string directory, string name, int days) = (parsed.GetValue(_directory)!, parsed.GetValue(_name)!, parsed.GetValue(_days));
        if ((CertificateTerms.ReadHosts(_hosts.Name, parsed.GetValue(_hosts), out string[] hosts)
            ?? CertificateTerms.ValidateDays(days) ?? CertificateTerms.ValidateName("NAME", name)) is { } error)
            return terminal.Fail(ExitCode.UsageError, error);
        if (name.IndexOfAny(Path.GetInvalidFileNameChars()) >= 0)
            return terminal.Fail(ExitCode.UsageError, $"NAME: found {ScreenText.Quote(name)}, allowed: a valid file name; use --out to specify the directory");
        if (OpenSsl.IsMissing)
            return terminal.Fail(ExitCode.UsageError, OpenSsl.Needed("creating certificates"));
        try
        {
            // A CA's key in the directory takes precedence over a secret that is only in the environment.
            string target = parsed.GetValue(_out) ?? directory;
            bool hasKey = File.Exists(Path.Combine(directory, CertificateFileWriter.AuthorityKey));
            ClusterSecret? secret = hasKey && !_secret.IsOnCommandLine(parsed.CommandResult) ? null : _secret.Load(parsed.CommandResult);
            using CertificateAuthority authority = secret?.CreateAuthority() ?? Load(directory);
            return Issue(authority, name, hosts, days, target, secret is null ? [] : AuthorityFileFor(secret, target));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return terminal.Fail(ExitCode.UsageError, unreadable.Message);
        }
        catch (CommandFailedException rejected)
        {
            return terminal.Fail(rejected.ExitCode, rejected.Message);
        }
    }

    private int Issue(CertificateAuthority authority, string name, string[] hosts, int days, string target, (string Name, string Text)[] moreFiles)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (authority.Until <= now)
            return terminal.Fail(ExitCode.UsageError,
                $"the CA certificate expired on {CertificateChecks.Show(authority.Until.UtcDateTime)}; create a new CA with `dengine certs init`");
        DateTimeOffset until = authority.Until < now.AddDays(days) ? authority.Until : now.AddDays(days);
        IssuedCertificate issued = authority.Issue(name, hosts, now - CertificateTerms.Backdating, until);
        (string certificate, string key) = ($"{name}.pem", $"{name}-key.pem");
        if (CertificateFileWriter.Write(target, [(certificate, issued.Certificate), (key, issued.Key), .. moreFiles],
            moreFiles is [] ? "specify another NAME, or a new directory with --out" : "specify a new directory for this secret") is { } failure)
            return terminal.Fail(ExitCode.UsageError, failure);

        terminal.Out.WriteLine($"Wrote {Path.Combine(target, certificate)}{string.Concat(moreFiles.Select(file => $", {file.Name}"))} and {key}; "
            + $"for {(hosts.Length == 0 ? $"the client {name}" : $"nodes at {string.Join(", ", hosts)}")}, "
            + $"valid until {CertificateChecks.Show(until.UtcDateTime)}{(until == authority.Until ? ", when the CA certificate expires" : "")}.");
        return ExitCode.Done;
    }

    /// <summary>Returns the CA file to write, unless the directory already has it. Signatures are randomized, so the public keys are compared.</summary>
    private static (string Name, string Text)[] AuthorityFileFor(ClusterSecret secret, string directory)
    {
        (string path, string authorities) = (Path.Combine(directory, CertificateFileWriter.Authority), secret.Authorities);
        return File.Exists(path) && KeysIn(File.ReadAllText(path)).IsSupersetOf(KeysIn(authorities)) ? [] : [(CertificateFileWriter.Authority, authorities)];

        static HashSet<string> KeysIn(string pem)
        {
            X509Certificate2Collection certificates = [];
            certificates.ImportFromPem(pem);
            return [.. certificates.Select(certificate => certificate.GetPublicKeyString())];
        }
    }

    private static CertificateAuthority Load(string directory)
    {
        (string certificates, string key) =
            (Path.Combine(directory, CertificateFileWriter.Authority), Path.Combine(directory, CertificateFileWriter.AuthorityKey));
        if (File.Exists(certificates) && !File.Exists(key))
            throw Rejection(
                $"{key} is missing, and a certificate cannot be issued without the CA's private key. `dengine certs init` writes it only with --keep-ca-key. "
                + $"If the cluster has a secret, set {ClusterSecret.Variable}");
        try
        {
            return CertificateAuthority.Load(File.ReadAllText(certificates), File.ReadAllText(key))
                ?? throw Rejection($"{key} is not the private key of a CA certificate in {certificates}, or it is password-protected");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw Rejection($"the certificate authority in {ScreenText.Quote(directory)} cannot be read: {error.Message} "
                + $"If the cluster has a secret, set {ClusterSecret.Variable}");
        }

        static CommandFailedException Rejection(string message) => new(ExitCode.UsageError, message);
    }
}
