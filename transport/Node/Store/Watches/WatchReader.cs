using System.Runtime.CompilerServices;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Limits;
using DEngine.Network.Requests;
using DEngine.Network.Responses;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;

namespace DEngine.Store;

/// <summary>Runs a watch on its reader's task: authorizes the caller, determines the starting point, and delivers what the hub has found.</summary>
/// <param name="watches">The watch hub, or null if the node has no store.</param>
/// <param name="memory">The memory budget for events that remote watches have read but not yet delivered.</param>
internal sealed class WatchReader(WatchHub? watches, ByteBudget memory)
{
    /// <summary>How often a watch tries to read while the node has released its store to install a snapshot.</summary>
    private static readonly TimeSpan ReleasedStoreInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Runs a watch. A rejection is thrown by the first <c>MoveNextAsync</c>. If progress is requested, that call immediately returns the position before the
    /// first event, even for a revision that the store has not reached. A remote caller can switch to another node, so its watch ends when this node falls
    /// behind. Any other watch waits indefinitely, unless it has <see cref="KeyWatchOptions.EndWhenStale"/>.
    /// </summary>
    public async IAsyncEnumerable<WatchBatch> WatchAsync(
        StoreService service, RequestContext context, WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        WatchHub hub = watches ?? throw RequestErrors.NoStore();
        StoreRequest shown = StoreRequest.Showing(request.Keys, "watch");

        // Take the starting point before the permission check, which may wait for the leader. A node without usable state has no revision to start after, and
        // must catch up.
        bool startsLocally = request.Options is { FromRevision: 0, StartsLocally: true } && !hub.Guard.IsHidden && hub.Newest.Header.HasHistory;
        Start? arrival = startsLocally ? Start.At(hub.Newest) : null;
        OpenWatch watch = await OpenAsync(service, hub, context, request, shown, cancellationToken).ConfigureAwait(false);
        ResponseMemoryLoan? loan = request.Options.LeavesLongUnread ? new(memory) : null;
        try
        {
            // A cancellation frees the watch's slot even if its reader never resumes.
            using CancellationTokenRegistration closing = cancellationToken.UnsafeRegister(_ => hub.Close(watch), null);
            Start start = arrival ?? await BeginAsync(service, hub, watch, cancellationToken).ConfigureAwait(false);
            if (request.Options.FromRevision == 0) request = request.After(new WatchBatch(start.AppliedIndex, []));
            request.Options.Probe?.OnOpened(watch.Wake, start.StoreRevision);
            request.Options.Handle?.RequestProgress = watch.RequestProgress;
            var cursor = new WatchCursor(request) { Memory = loan };
            List<WatchBatch> batches = request.Options.WithProgress ? [cursor.Progress()] : [];
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                bool isProgressRequested = watch.TakeProgressRequest();
                bool? isBehind = TryRead(hub, watch, cursor, batches);
                _ = service.Access.Demand(context.Caller, shown);
                if (batches.Count == 0 && (isProgressRequested || hub.Guard.Now >= watch.ProgressAt)) batches.Add(cursor.Progress());
                if (batches.Count > 0) request.Options.Probe?.OnRead(batches[^1]);
                if (service.Requests.Sampler is { } sampler && WeightOf(batches) is > 0 and var weight)
                    sampler.OnEvents(weight, new KnownSubject(context.Caller, request.Keys.Start));
                foreach (WatchBatch batch in batches)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    yield return batch;
                }

                if (batches.Count > 0 && request.Options.WithProgress)
                    (watch.ProgressAt, watch.ReportedRevision) = (hub.Guard.Now + hub.ProgressInterval, batches[^1].Revision);
                batches.Clear();
                loan?.Repay();
                if (request.Options.Probe?.NeedsProgress(cursor.NextRevision - 1) == true)
                {
                    // The read of a canceled watch may have skipped changes.
                    cancellationToken.ThrowIfCancellationRequested();
                    yield return cursor.Progress();
                }

                if (isBehind is null) await Task.Delay(ReleasedStoreInterval, cancellationToken).ConfigureAwait(false);
                if (isBehind != false) continue;
                request.Options.Probe?.OnCaughtUp(cursor.NextRevision - 1);
                await watch.WaitAsync().ConfigureAwait(false);

                // End quietly only here, because ending in the middle of a revision would make a part of it look like the whole.
                if (request.Options.EndsQuietly && cancellationToken.IsCancellationRequested) yield break;
            }
        }
        finally
        {
            loan?.Repay();
            hub.Close(watch);
        }
    }

    /// <summary>Returns whether there is more to read, or null if the store is released and nothing was read.</summary>
    private static bool? TryRead(WatchHub hub, OpenWatch watch, WatchCursor cursor, List<WatchBatch> batches)
    {
        try
        {
            return hub.Read(watch, cursor, batches);
        }
        catch (StoreReleasedException)
        {
            return null;
        }
    }

    private static long WeightOf(List<WatchBatch> batches) =>
        batches.Sum(static batch => batch.Events.Count > 0 || batch.Unread is not null ? (long)WatchWindow.WeightOf(batch) : 0);

    /// <summary>Authorizes and opens a watch. A native or embedded watch counts as one request, when it is accepted or rejected.</summary>
    private static async ValueTask<OpenWatch> OpenAsync(
        StoreService service, WatchHub hub, RequestContext context, WatchRequest request, StoreRequest shown, CancellationToken cancellationToken)
    {
        RequestOutcome outcome = RequestOutcome.Ok;
        try
        {
            _ = await service.Access.DemandAsync(context.Caller, shown, cancellationToken).ConfigureAwait(false);
            return hub.Open(request, context);
        }
        catch (Exception error)
        {
            outcome = RequestOutcomes.Of(error);
            throw;
        }
        finally
        {
            StoreMethods methods = context.CountedAs == RequestFrontEnd.Native ? StoreMethods.Native : StoreMethods.Embedded;
            if (context.CountedAs is not null)
                service.Requests.Record(methods.Watch, outcome, TimeSpan.Zero, bytes: 0, new KnownSubject(context.Caller, request.Keys.Start));
        }
    }

    /// <summary>Waits until the node's state is recent enough for the watch to begin.</summary>
    private static async ValueTask<Start> BeginAsync(StoreService service, WatchHub hub, OpenWatch watch, CancellationToken cancellationToken)
    {
        bool isFromNow = watch.Request.Options.FromRevision == 0;

        // Never use eventual consistency here, whatever the default for reads is, because a lagging node would deliver changes that were acknowledged before
        // the watch began.
        if (isFromNow) _ = await service.ConfirmAsync(service.Reads.Strong, cancellationToken).ConfigureAwait(false);

        // A node that has just started does not serve its state until it is confirmed. A remote caller that specified a revision does not wait for
        // that: its first read fails, and tells it to use another node.
        while (hub.Guard.IsHidden && (isFromNow || !watch.IsRemote))
        {
            hub.Guard.ThrowIfRejected();
            _ = await service.ConfirmAsync(ReadConsistency.Eventual, cancellationToken).ConfigureAwait(false);
        }

        // A node that lags may not have applied the upgrade yet.
        if (!hub.Guard.IsHidden && !hub.Newest.Header.HasHistory) _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return Start.At(hub.Newest);
    }

    /// <summary>The position of the state in which a watch begins. Keeping the state itself would retain its memory for as long as the watch lasts.</summary>
    private readonly record struct Start(long AppliedIndex, long StoreRevision)
    {
        public static Start At(PublishedRoot root) => new(root.AppliedIndex, root.StoreRevision);
    }
}
