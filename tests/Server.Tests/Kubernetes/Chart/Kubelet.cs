using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Kubernetes.Support;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>Stands in for the scheduler and the kubelets of one namespace. It runs what the controllers ask for, and decides nothing.</summary>
internal sealed class Kubelet : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    private readonly ConcurrentQueue<RunningPod> _all = new();
    private readonly ConcurrentQueue<(string Pod, int OthersReady)> _stops = new();
    private readonly HashSet<string> _down = [];
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Task _running;
    private volatile string? _lastRejection;
    private volatile bool _isEnding;

    public Kubelet(ApiClient api, Containers containers, string space) => _running = Task.Run(async () =>
    {
        while (!_isEnding)
        {
            await RunExclusivelyAsync(() => StepAsync(api, containers, space));
            await Task.Delay(Pause);
        }
    });

    /// <summary>The pods of nodes to which a Service would send a client.</summary>
    public RunningPod[] Ready => [.. _all.Where(pod => pod is { IsNode: true, IsReady: true, IsLeaving: false })];

    /// <summary>The nodes that were signalled to stop, in order.</summary>
    public (string Pod, int OthersReady)[] Stops => [.. _stops];

    public RunningPod this[string name] => _all.Last(pod => pod.Name == name);

    /// <summary>Cuts the power of these pods' machines. Nothing is reported to the API server, so the pods stay ready there.</summary>
    public Task FailAsync(params string[] pods) => RunExclusivelyAsync(() =>
    {
        _down.UnionWith(pods);
        return Task.WhenAll(pods.Select(pod => this[pod].KillAsync()));
    });

    /// <summary>Brings all failed machines back.</summary>
    public Task RepairAsync() => RunExclusivelyAsync(() =>
    {
        _down.Clear();
        return Task.CompletedTask;
    });

    public override string ToString() => $"{_running.Exception}{_lastRejection}\n{string.Concat(_all.Select(pod => $"--- {pod.Name}\n{pod.Output}"))}";

    public async ValueTask DisposeAsync()
    {
        _isEnding = true;
        await Task.WhenAny(_running);
        foreach (RunningPod pod in _all)
        {
            await pod.KillAsync();
            pod.Dispose();
        }

        _turn.Dispose();
    }

    private async Task StepAsync(ApiClient api, Containers containers, string space)
    {
        try
        {
            await Task.WhenAll((await api.GetAsync($"/api/v1/namespaces/{space}/pods")).Items()
                .Where(pod => !_down.Contains(pod.Name())).Select(pod => Find(pod).StepAsync(pod["metadata"]!["deletionTimestamp"] is not null, OnStop)));
        }
        catch (HttpRequestException rejected)
        {
            // For example, a Secret does not exist yet, or a pod has been deleted in the meantime.
            _lastRejection = rejected.Message;
        }

        RunningPod Find(JsonNode pod)
        {
            if (_all.FirstOrDefault(known => known.Uid == pod.Uid()) is not { } found) _all.Enqueue(found = new RunningPod(pod, api, containers));
            return found;
        }
    }

    private void OnStop(RunningPod stopped)
    {
        if (stopped.IsNode) _stops.Enqueue((stopped.Name, _all.Count(pod => pod is { IsNode: true, IsReady: true })));
    }

    private async Task RunExclusivelyAsync(Func<Task> work)
    {
        await _turn.WaitAsync();
        try
        {
            await work();
        }
        finally
        {
            _turn.Release();
        }
    }
}
