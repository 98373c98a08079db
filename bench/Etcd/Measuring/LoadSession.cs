using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>A worker's callers of one case. They keep their connections from turn to turn.</summary>
internal interface ILoadSession : IAsyncDisposable
{
    LoadCase Case { get; }

    Task<LoadOutcome> RunAsync(LoadRequest request);
}

/// <summary>A session of small puts, reads and transactions, which every API supports.</summary>
internal sealed class LoadSession : ILoadSession
{
    private readonly LoadCallers _callers;
    private readonly TurnLoad _load;
    private readonly Watches? _watch;
    private readonly OpenPage? _page;

    private LoadSession(LoadRequest request, LoadCallers callers, Watches? watch)
    {
        (Case, _callers, _watch) = (request.Case, callers, watch);
        _page = Case.Operation == LoadOperation.Page ? new OpenPage(request.Endpoint) : null;
        Func<int, Request> requestOf = Case.Operation switch { LoadOperation.Txn => callers.Transact, LoadOperation.Read => callers.Get, _ => callers.Put };
        _load = new TurnLoad(new ClusterScenario(Case.Name, Case.Callers, requestOf, watch is null ? Case.Keys : 1))
        {
            EffectOf = watch is null ? null : ArrivalAsync,
        };
    }

    public LoadCase Case { get; }

    /// <summary>Opens a session, which takes ownership of the callers.</summary>
    public static async Task<LoadSession> OpenAsync(LoadRequest request, LoadCallers callers) => new(
        request, callers, request.Case.Operation == LoadOperation.Event
            ? await Watches.OpenAsync(request.Case.Api, request.Endpoint, [KeyRange.Key(LoadCallers.Keys.Bytes[0])])
            : null);

    public async Task<LoadOutcome> RunAsync(LoadRequest request)
    {
        Task<LoadOutcome> turn = Case.Operation == LoadOperation.Paced
            ? _load.RunPacedAsync(request.Requests, LoadCase.PacedPerSecond)
            : _load.RunAsync(request.Requests, request.FirstKey);
        if (_page is not null) await _page.PollDuringAsync(turn);
        return await turn;
    }

    public async ValueTask DisposeAsync()
    {
        _page?.Dispose();
        if (_watch is not null) await _watch.DisposeAsync();
        await _callers.DisposeAsync();
    }

    /// <summary>
    /// Waits for the event of a put, and returns its arrival time. One writer puts one key, and sends the next put when both the response and the event have
    /// arrived, in either order.
    /// </summary>
    private async Task<long> ArrivalAsync(long sent) =>
        await _watch!.NextArrivalAsync() is long arrived && arrived > sent ? arrived : throw new InvalidDataException("A put produced two events.");
}
