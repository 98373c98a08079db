using System.CommandLine;
using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary>
/// Implements <c>rollout</c>, which the Helm chart runs as a Job. A StatefulSet cannot update a cluster by itself: with Parallel it stops a pod while another
/// is down, and with OrderedReady no second pod starts before the first has a leader. The command stores no progress, so it can be stopped and restarted at any
/// time.
/// </summary>
internal sealed class RolloutCommand(Terminal terminal)
{
    private const string BootstrapVariable = "DENGINE__CLUSTER__BOOTSTRAP";
    private const int MetricsBytesMax = 8 << 20;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), NodeTimeout = TimeSpan.FromSeconds(3);

    private readonly Argument<string> _set = new("STATEFULSET")
    {
        Description = "The StatefulSet to update. It must be in this pod's namespace, and use the OnDelete update strategy",
    };

    private readonly Option<string> _state = new("--state")
    {
        Description = $"The ConfigMap in which to set {BootstrapVariable}=false as soon as the cluster has formed",
        HelpName = "CONFIGMAP",
        Required = true,
    };

    private readonly Option<int> _settle = new("--settle")
    {
        Description = "How long the other pods must have been ready before a ready pod is stopped; must be longer than the cluster's DNS caches an old address",
        HelpName = "SECONDS",
        CustomParser = WholeNumber.From(0),
        Required = true,
    };

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private bool _isFormed;

    public Command Build()
    {
        Command command = new("rollout", "Replace outdated pods one at a time without losing quorum; used by the Helm chart's Job") { _set, _state, _settle };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        using KubernetesApi? api = KubernetesApi.CreateInCluster(terminal.Variable);
        if (api is null)
            return terminal.Fail(ExitCode.UsageError, "`dengine rollout` must run in a pod that has a service account token; `helm upgrade` starts it there");
        using HttpClient nodes = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false })
        {
            Timeout = NodeTimeout,
            MaxResponseContentBufferSize = MetricsBytesMax,
        };
        PodHistory history = new(TimeSpan.FromSeconds(parsed.GetValue(_settle)));
        for (string? lastPrinted = null; !cancellationToken.IsCancellationRequested;)
        {
            RolloutStep step;
            try
            {
                step = await StepAsync(api, nodes, history, parsed.GetValue(_set)!, parsed.GetValue(_state)!, cancellationToken).ConfigureAwait(false);
            }
            catch (HttpRequestException rejected)
                when (rejected.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden or HttpStatusCode.NotFound)
            {
                return terminal.Fail(ExitCode.UsageError, rejected.Message);
            }
            catch (Exception transient) when (transient is HttpRequestException or OperationCanceledException)
            {
                step = new(RolloutAction.Wait, $"waiting for Kubernetes: {transient.Message}");
            }

            if (step.Text != lastPrinted) terminal.Out.WriteLine(lastPrinted = step.Text);
            if (step.Action == RolloutAction.Finish) return ExitCode.Done;
            await Task.Delay(Pause, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return terminal.Fail(ExitCode.Unreachable, "interrupted; the next `helm upgrade` resumes the rollout");
    }

    private async Task<RolloutStep> StepAsync(
        KubernetesApi api, HttpClient nodes, PodHistory history, string name, string state, CancellationToken cancellationToken)
    {
        JsonNode set = await api.GetStatefulSetAsync(name, cancellationToken).ConfigureAwait(false);
        if ((long?)set["status"]?["observedGeneration"] != (long?)set["metadata"]?["generation"]
            || (string?)set["status"]?["updateRevision"] is not { } revision)
            return new(RolloutAction.Wait, "waiting for Kubernetes to observe the new pod template");

        IEnumerable<int> ordinals = Enumerable.Range((int?)set["spec"]?["ordinals"]?["start"] ?? 0, (int?)set["spec"]?["replicas"] ?? 0);
        Pod[] pods = await Task.WhenAll(ordinals.Select(ordinal => ReadAsync($"{name}-{ordinal}"))).ConfigureAwait(false);
        if (!_isFormed && pods.Any(pod => pod.Node is not null))
        {
            await api.SetAsync(state, name, BootstrapVariable, "false", cancellationToken).ConfigureAwait(false);
            _isFormed = true;
            terminal.Out.WriteLine($"the cluster has formed, and this is recorded in {state}: pods with empty volumes will not form a new cluster");
        }

        var step = RolloutStep.Choose([.. pods.Select(pod => history.Observe(pod, Stopwatch.GetElapsedTime(_startedAt)))]);
        if (step.Pod is { } stopped)
            await (step.Action == RolloutAction.Evict
                ? api.EvictAsync(stopped, cancellationToken)
                : api.DeleteAsync(stopped, cancellationToken)).ConfigureAwait(false);
        return step;

        async Task<Pod> ReadAsync(string podName)
        {
            var pod = Pod.Read(podName, await api.FindPodAsync(podName, cancellationToken).ConfigureAwait(false), revision);
            return pod.Metrics is { } metrics ? pod with { Node = await ReadyNode.AskAsync(nodes, metrics, cancellationToken).ConfigureAwait(false) } : pod;
        }
    }
}
