using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>
/// One pod at the <see cref="Kubelet"/>: init containers, restarts, the readiness probe, the pause before a stop, and its status at the API server.
/// </summary>
internal sealed class RunningPod(JsonNode pod, ApiClient api, Containers containers) : IDisposable
{
    private static readonly HttpClient Prober = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };
    private static readonly TimeSpan BackOff = TimeSpan.FromSeconds(4);

    private readonly ConcurrentQueue<RealNode> _processes = new();
    private readonly JsonNode _container = pod["spec"]!["containers"]![0]!;
    private readonly Queue<JsonNode> _inits = new(pod["spec"]!.Each("initContainers"));
    private volatile RealNode? _process;
    private volatile bool _isReady, _isLeaving;
    private string? _reported;
    private DateTime _startAt, _stopAt;
    private int _failedProbes;
    private bool _isBound, _isDone, _isSignalled, _wasReady;

    public string Name { get; } = pod.Name();

    public string Uid { get; } = pod.Uid();

    public bool IsNode { get; } = pod["spec"]!["containers"]![0]!["readinessProbe"] is not null;

    /// <summary>Whether the pod's node runs, has not been signalled to stop, and passes its probe.</summary>
    public bool IsReady => _isReady;

    public bool IsLeaving => _isLeaving;

    /// <summary>The output of all the pod's processes.</summary>
    public string Output => string.Concat(_processes.Select(process => process.Output));

    private string Path => $"/api/v1/namespaces/{pod["metadata"]!["namespace"]}/pods/{Name}";

    /// <summary>Takes the pod one step nearer to what the API server wants.</summary>
    /// <param name="isDeleted">Whether the pod has a deletion timestamp.</param>
    /// <param name="onStop">Called before the pod's process is signalled to stop.</param>
    public async Task StepAsync(bool isDeleted, Action<RunningPod> onStop)
    {
        if (isDeleted)
        {
            await StopAsync(onStop);
        }
        else if (!_isBound)
        {
            await api.CreateAsync(
                $"{Path}/binding", new JsonObject { ["metadata"] = new JsonObject { ["name"] = Name }, ["target"] = new JsonObject { ["name"] = "machine" } });
            _isBound = true;
        }
        else if (!_isDone)
        {
            await RunAsync();
        }
    }

    /// <summary>Kills the pod's process, as a power cut does.</summary>
    public async Task KillAsync()
    {
        _isReady = false;
        if (_process is { } process) await process.KillAsync();
    }

    public void Dispose()
    {
        foreach (RealNode process in _processes) process.Dispose();
    }

    private async Task RunAsync()
    {
        if (_process is null)
        {
            if (DateTime.UtcNow < _startAt) return;
            _processes.Enqueue(_process = await containers.StartAsync(pod, _inits.TryPeek(out JsonNode? init) ? init : _container));
        }
        else if (_process.HasExited)
        {
            bool isWell = await _process.WaitForExitAsync() == 0;
            (_process, _isReady, _isDone) = (null, false, (string?)pod["spec"]!["restartPolicy"] == "Never");
            await ReportAsync(_isDone ? isWell ? "Succeeded" : "Failed" : _inits.Count > 0 ? "Pending" : "Running");
            if (isWell) _inits.TryDequeue(out _);
            else _startAt = DateTime.UtcNow + BackOff;
        }
        else if (_inits.Count == 0)
        {
            _failedProbes = await ProbeAsync() ? 0 : _failedProbes + 1;
            _isReady = _failedProbes == 0 || (_isReady && _failedProbes < (int)_container["readinessProbe"]!["failureThreshold"]!);
            _wasReady |= _isReady;
            await ReportAsync("Running");
        }
    }

    private async Task StopAsync(Action<RunningPod> onStop)
    {
        if (!_isLeaving) (_isLeaving, _stopAt) = (true, DateTime.UtcNow.AddSeconds((int?)_container["lifecycle"]?["preStop"]?["sleep"]?["seconds"] ?? 0));
        if (_process is not { HasExited: false } process)
        {
            // An interrupted Job and a node with a bad value end with an error. A node that has served must stop cleanly.
            if (_process is { } ended && !(IsNode && _wasReady)) await ended.WaitForExitAsync();
            _isReady = false;
            if (!IsNode && !_isDone) await ReportAsync("Failed");
            await api.DeleteAsync($"{Path}?gracePeriodSeconds=0");
        }
        else if (!_isSignalled && DateTime.UtcNow >= _stopAt)
        {
            (_isSignalled, _isReady) = (true, false);
            onStop(this);
            await process.SignalAsync("TERM");
        }
    }

    private async Task<bool> ProbeAsync()
    {
        if (_container["readinessProbe"]?["httpGet"] is not { } probe) return true;
        try
        {
            using HttpResponseMessage response =
                await Prober.GetAsync(new Uri($"http://{Containers.AddressOf(Name)}:{_container.PortOf((string)probe["port"]!)}{probe["path"]}"));
            return response.IsSuccessStatusCode;
        }
        catch (Exception silent) when (silent is HttpRequestException or TaskCanceledException)
        {
            return false;
        }
    }

    private async Task ReportAsync(string phase)
    {
        string address = Containers.AddressOf(Name), state = _process is { HasExited: false } ? """{ "running": {} }""" : """{ "waiting": {} }""";
        string report = $$"""
            { "metadata": { "uid": "{{Uid}}" },
              "status": { "phase": "{{phase}}", "podIP": "{{address}}", "podIPs": [{ "ip": "{{address}}" }],
                "conditions": [{ "type": "Ready", "status": "{{_isReady}}" }],
                "containerStatuses": [{ "name": "{{_container["name"]}}", "state": {{state}} }] } }
            """;
        if (report != _reported) await api.PatchAsync($"{Path}/status", JsonNode.Parse(report)!);
        _reported = report;
    }
}
