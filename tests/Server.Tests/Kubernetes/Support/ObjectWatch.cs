using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>One event of a watch. The type is ADDED, MODIFIED or DELETED.</summary>
internal sealed record Change(string Type, string Name, long Version);

/// <summary>One watch at an API server. It is never resumed, so a test sees a break.</summary>
internal sealed class ObjectWatch : IAsyncDisposable
{
    private readonly ConcurrentQueue<Change> _changes = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Task<JsonNode?> _end;

    public ObjectWatch(Stream events) => _end = ReadAsync(events);

    /// <returns>All changes so far, once one of them is the wanted one.</returns>
    public async Task<Change[]> UntilAsync(Func<Change, bool> isWanted)
    {
        await Eventually.HoldsAsync(() => _end.IsCompleted || _changes.Any(isWanted), () => $"the watch stands still after {_changes.LastOrDefault()}");
        if (!_changes.Any(isWanted)) Assert.Fail($"the watch has ended after {_changes.LastOrDefault()}: {await _end}");
        return [.. _changes];
    }

    /// <summary>Asserts that the watch ends with 410 Gone, which makes a controller list again.</summary>
    public async Task AssertGoneAsync()
    {
        await Eventually.HoldsAsync(() => _end.IsCompleted, () => "the watch goes on");
        Assert.Equal((int)HttpStatusCode.Gone, (int?)(await _end)?["code"]);
        Assert.Empty(_changes);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAny(_end);
        _stop.Dispose();
    }

    /// <returns>The status with which the API server has ended the watch, if any.</returns>
    private async Task<JsonNode?> ReadAsync(Stream events)
    {
        using StreamReader lines = new(events);
        while (await lines.ReadLineAsync(_stop.Token) is { } line)
        {
            JsonNode reported = JsonNode.Parse(line)!, item = reported["object"]!;
            string type = (string)reported["type"]!;
            if (type == "ERROR") return item;
            _changes.Enqueue(new Change(type, item.Name(), item.Version()));
        }

        return null;
    }
}
