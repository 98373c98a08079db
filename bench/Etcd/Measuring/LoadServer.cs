using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Etcd.Workloads;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Carries out the orders of load inside a <see cref="Worker"/>. What it opens lasts until the process ends.</summary>
/// <param name="connect">Makes the callers of a case.</param>
/// <param name="embedded">The worker's own engine, if it has one.</param>
internal sealed class LoadServer(Func<LoadOrder, Callers> connect, IKeyValueClient? embedded)
{
    private const int IdleWatches = 10_000;

    private ILoadSession? _session;
    private Watches? _idle;

    /// <summary>Blocks the calling thread, which sends paced puts and local reads itself.</summary>
    public LoadOutcome? Serve(Order order)
    {
        if (order.IdleWatches is { } watches) HoldWatchesAsync(watches).GetAwaiter().GetResult();
        if (order.Load is not { } load) return null;
        if (load.Case.IsLocal) return LocalReads.Run(load, embedded!);
        if (_session?.Case != load.Case)
        {
            _session?.DisposeAsync().AsTask().GetAwaiter().GetResult();
            _session = load.Case.IsWorkload ? EtcdWorkload.OpenAsync(load).GetAwaiter().GetResult() : LoadSession.OpenAsync(load, connect(load)).GetAwaiter().GetResult();
        }

        return _session.RunAsync(load).GetAwaiter().GetResult();
    }

    /// <summary>Keys and prefixes by turns. They lie between the written keys, so that no single comparison rules them all out.</summary>
    private static KeyRange IdleRange(int number)
    {
        string name = $"{Callers.Keys.Texts[number * Callers.Keys.Texts.Length / IdleWatches]}/";
        return number % 2 == 0 ? KeyRange.Key(name) : KeyRange.Prefix(name);
    }

    private async Task HoldWatchesAsync(LoadOrder order)
    {
        _idle ??= await Watches.OpenAsync(order.Case.Api, order.Endpoint, Enumerable.Range(0, IdleWatches).Select(IdleRange));
        await _idle.CheckIdleAsync();
    }
}
