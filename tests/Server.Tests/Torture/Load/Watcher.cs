using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Torture.Checking;
using Grpc.Core;

namespace DEngine.Server.Tests.Torture.Load;

/// <summary>Follows random ranges from old revisions, and records each batch as a call.</summary>
internal sealed class Watcher(History history, Observer observer, Random random)
{
    /// <summary>One watch, for some seconds or until its node ends it.</summary>
    public async Task WatchAsync(Link link, CancellationToken stop)
    {
        Requests generator = new(random, 0, observer);
        KeyRange keys = random.Next(4) == 0 ? KeyRange.Key(generator.HotKey()) : generator.Interval();
        int filter = random.Next(6);
        KeyWatchOptions options = new()
        {
            FromRevision = Math.Max(2, observer.SeenThrough - random.Next(300)),
            WithPrevious = random.Next(2) == 0,
            WithProgress = true,
            SkipPuts = filter == 0,
            SkipDeletes = filter == 1,
        };
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(stop);
        enough.CancelAfter(random.Next(1000, 10_000));
        long after = options.FromRevision - 1;
        try
        {
            // etcd's first response only confirms that the watch exists.
            await foreach (WatchBatch batch in link.Store.WatchAsync(keys, options, enough.Token).Skip(link.FrontEnd.IsEtcd() ? 1 : 0))
            {
                Call call = new(history.NextNumber(), CallKind.Watch, link.FrontEnd, link.Node) { Watch = (keys, options, after) };
                history.Begin(call);
                history.End(call,
                    new CallResponse(Outcome.Done, Texts.List(batch.Events.Select(change => Texts.Event(batch.Revision, Change.Of(change)))), batch.Revision));
                after = Math.Max(after, batch.Revision);
            }
        }
        catch (Exception error) when (Link.ResponseOf(error) is not null
            || (enough.IsCancellationRequested && error is OperationCanceledException or RpcException or DEngineException))
        {
            await Task.Delay(200, CancellationToken.None);
        }
    }
}
