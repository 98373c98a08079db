using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Etcd.Workloads;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Executes load requests inside a <see cref="Worker"/>. Whatever it opens stays open until the process exits.</summary>
/// <param name="connect">Creates the callers of a case.</param>
/// <param name="embedded">The worker's own engine, if it has one.</param>
internal sealed class LoadServer(Func<LoadRequest, LoadCallers> connect, IKeyValueClient? embedded)
{
    private const int IdleWatches = 10_000;

    private ILoadSession? _session;
    private Watches? _idle;

    /// <summary>Executes a request. It blocks the calling thread, which itself sends the paced puts and performs the local reads.</summary>
    public LoadOutcome? Serve(WorkerRequest request)
    {
        if (request.IdleWatches is { } watches) HoldWatchesAsync(watches).GetAwaiter().GetResult();
        if (request.Load is not { } load) return null;
        if (load.Case.IsLocal) return LocalReads.Run(load, embedded!);
        if (_session?.Case != load.Case)
        {
            _session?.DisposeAsync().AsTask().GetAwaiter().GetResult();
            _session = load.Case.IsWorkload
                ? EtcdWorkload.OpenAsync(load).GetAwaiter().GetResult()
                : LoadSession.OpenAsync(load, connect(load)).GetAwaiter().GetResult();
        }

        return _session.RunAsync(load).GetAwaiter().GetResult();
    }

    /// <summary>
    /// Returns the range of an idle watch, alternating between single keys and prefixes. The ranges lie between the written keys, so that no single comparison
    /// rules them all out.
    /// </summary>
    private static KeyRange IdleRange(int number)
    {
        string name = $"{LoadCallers.Keys.Texts[number * LoadCallers.Keys.Texts.Length / IdleWatches]}/";
        return number % 2 == 0 ? KeyRange.Key(name) : KeyRange.Prefix(name);
    }

    private async Task HoldWatchesAsync(LoadRequest request)
    {
        _idle ??= await Watches.OpenAsync(request.Case.Api, request.Endpoint, Enumerable.Range(0, IdleWatches).Select(IdleRange));
        await _idle.CheckIdleAsync();
    }
}
