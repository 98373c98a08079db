using System.CommandLine;
using System.Net;
using DEngine.Server.CommandLine.Certificates;

namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary><c>provision-certs</c>: the certificate Job of a Helm chart that was rendered without access to the cluster.</summary>
internal sealed class ProvisionCertsCommand(Terminal terminal)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly Argument<string> _set = new("STATEFULSET")
    {
        Description = "The nodes' StatefulSet in this pod's namespace. The Secrets are named STATEFULSET-authority and STATEFULSET-node",
    };

    private readonly Argument<string[]> _hosts = new("HOST")
    {
        Description = "The host names and IP addresses for the node certificate",
        Arity = ArgumentArity.OneOrMore,
    };

    public Command Build()
    {
        Command command = new("provision-certs", "Create missing certificates and renew the node certificate; used by the Helm chart's Job") { _set, _hosts };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (CertificateTerms.ReadHosts("tls.hosts", parsed.GetValue(_hosts), out string[] hosts) is { } error)
            return terminal.Fail(ExitCode.UsageError, error);
        using KubernetesApi? api = KubernetesApi.CreateInCluster(terminal.Variable);
        if (api is null)
            return terminal.Fail(ExitCode.UsageError, "`dengine provision-certs` must run in a pod that has a service account token; see `dengine certs`");

        CertificateProvisioner provisioner = new(api, parsed.GetValue(_set)!, hosts, terminal.Out);
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await provisioner.ProvisionAsync(cancellationToken).ConfigureAwait(false);
                return ExitCode.Done;
            }
            catch (CommandFailedException failure)
            {
                return terminal.Fail(failure.ExitCode, failure.Message);
            }
            catch (HttpRequestException rejected) when (IsPermanent(rejected.StatusCode))
            {
                return terminal.Fail(ExitCode.UsageError, rejected.Message);
            }
            catch (Exception transient) when (transient is HttpRequestException or OperationCanceledException)
            {
                terminal.Out.WriteLine($"retrying after a failed request to Kubernetes: {transient.Message}");
            }

            await Task.Delay(RetryDelay, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return terminal.Fail(ExitCode.Unreachable, "interrupted before the certificates were complete; sync again");
    }

    private static bool IsPermanent(HttpStatusCode? status) =>
        status is >= HttpStatusCode.BadRequest and < HttpStatusCode.InternalServerError and not (HttpStatusCode.Conflict or HttpStatusCode.TooManyRequests);
}
