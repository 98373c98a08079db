using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using DEngine.Configuration.Loading;
using DEngine.Connection;
using DEngine.Engine;
using DEngine.Server.Running;
using DEngine.Tls;

namespace DEngine.Server.CommandLine;

/// <summary>
/// Reads a node's configuration and certificates in the same way as startup does. It opens no port and no data directory, so the node may be running.
/// </summary>
internal sealed class CheckCommand(Terminal terminal)
{
    private readonly StartArguments _arguments = new(terminal);

    public Command Build()
    {
        Command command = new("check", "Check a node's configuration and certificates without starting it\n"
            + "Exits with 0 if they are valid. Otherwise, prints every error and exits with 2.")
        {
            _arguments.Config, _arguments.Assignments,
        };
        command.SetAction((parsed, _) => RunAsync(parsed));
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed)
    {
        if (_arguments.Read(parsed, ReadingPurpose.Check) is not var (result, options, _)) return ExitCode.UsageError;
        foreach (string notice in NodeProcess.Gather(result.Notices))
            terminal.Warn(notice);
        ListenReport report = new(options.Cluster, NameResolver.Default);
        if (await report.PredictErrorAsync(new ListenPolicy(options)).ConfigureAwait(false) is { } error)
            return terminal.Fail(ExitCode.UsageError, (error with { Source = options.ConfigurationPath! }).ToString());
        if (await report.PredictWarningAsync().ConfigureAwait(false) is { } warning)
            terminal.Warn(warning);
        try
        {
            if (options.UsesTls) Describe(NodeTls.Load(options).Current);
        }
        catch (IOException changed)
        {
            return terminal.Fail(ExitCode.UsageError, changed.Message);
        }

        terminal.Out.WriteLine($"the configuration of node {options.Cluster.NodeId} is valid");
        return ExitCode.Done;
    }

    /// <summary>
    /// Prints the certificate and every trusted CA. A root that came with a bundle is not an error, but it trusts more certificates than its owner may expect.
    /// </summary>
    private void Describe(CertificateSet set)
    {
        terminal.Out.WriteLine($"presents the certificate {Show(set.Own!.TargetCertificate)}");
        foreach (X509Certificate2 authority in set.Authorities!)
            terminal.Out.WriteLine($"trusts every certificate that chains to {Show(authority)}");

        static string Show(X509Certificate2 certificate) =>
            $"\"{CertificateChecks.Show(certificate.Subject)}\", valid until {CertificateChecks.Show(certificate.NotAfter)}";
    }
}
