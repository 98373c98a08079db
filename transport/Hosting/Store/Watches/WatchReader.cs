using System.Runtime.CompilerServices;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Limits;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;

namespace DEngine.Store;

/// <summary>Runs a watch on its reader's task: checks the caller, finds the start, and delivers what the hub has found.</summary>
/// <param name="watches">Null: the node has no store.</param>
internal sealed class WatchReader(WatchHub? watches)
{
    /// <summary>
    /// A refusal comes from the first <c>MoveNextAsync</c>. With progress, that call gives the position before the first event at once, also for a revision that
    /// the store has not reached. A remote caller can go to another node, so its watch ends when this one falls behind; any other waits however long it takes.
    /// </summary>
    public async IAsyncEnumerable<WatchBatch> WatchAsync(
        StoreService service, RequestContext context, WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        WatchHub hub = watches ?? throw RequestErrors.NoStore();
        StoreRequest shown = StoreRequest.Showing(request.Keys, "watch");
        _ = await service.Access.DemandAsync(context.Caller, shown, cancellationToken).ConfigureAwait(false);
        OpenWatch watch = hub.Open(request, context.IsRemote);
        try
        {
            // A cancellation frees the watch's place even if its reader never comes back.
            using CancellationTokenRegistration closing = cancellationToken.UnsafeRegister(_ => hub.Close(watch), null);
            request = await BeginAsync(service, hub, watch, cancellationToken).ConfigureAwait(false);
            request.Options.Probe?.OnOpened(watch.Wake);
            var cursor = new WatchCursor(request);
            List<WatchBatch> batches = request.Options.WithProgress ? [cursor.Progress()] : [];
            (long Revision, int Offset) place = (request.Options.FromRevision, request.Offset);
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                bool isBehind = hub.Read(watch, cursor, batches);
                if (request.Options.LeavesLongUnread) LeaveLongUnread(request, batches, ref place);
                _ = service.Access.Demand(context.Caller, shown);
                if (batches.Count == 0 && hub.Guard.Now >= watch.ProgressAt) batches.Add(cursor.Progress());
                foreach (WatchBatch batch in batches)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    yield return batch;
                }

                if (batches.Count > 0 && request.Options.WithProgress) (watch.ProgressAt, watch.ToldRevision) = (hub.Guard.Now + hub.ProgressInterval, batches[^1].Revision);
                batches.Clear();
                if (isBehind) continue;
                request.Options.Probe?.OnCaughtUp(cursor.NextRevision - 1);
                await watch.WaitAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            hub.Close(watch);
        }
    }

    /// <summary>Drops long events before anything is awaited, so that only a running thread holds them.</summary>
    /// <param name="request">Of the watch.</param>
    /// <param name="batches">Just read.</param>
    /// <param name="place">Where the last batch has ended.</param>
    private static void LeaveLongUnread(WatchRequest request, List<WatchBatch> batches, ref (long Revision, int Offset) place)
    {
        for (int i = 0; i < batches.Count; i++)
        {
            WatchBatch batch = batches[i];
            if (batch.Events.Count == 0) continue;
            (int offset, int weight) = (batch.Revision == place.Revision ? place.Offset : 0, WatchWindow.WeightOf(batch));
            if (weight > ByteBudget.FreeBytes || batch.More || offset > 0) batches[i] = batch with { Events = [], Unread = new(request, offset, batch.Events.Count, weight) };
            place = (batch.Revision, batch.Offset);
        }
    }

    /// <returns>The watch's request, with the revision that "now" stands for.</returns>
    private static async ValueTask<WatchRequest> BeginAsync(StoreService service, WatchHub hub, OpenWatch watch, CancellationToken cancellationToken)
    {
        bool isFromNow = watch.Request.Options.FromRevision == 0;

        // Never eventual, whatever the default of reads is: a node that lags would deliver what was acknowledged before.
        if (isFromNow) _ = await service.ConfirmAsync(service.Reads.Strong, cancellationToken).ConfigureAwait(false);

        // A node that has just started hides its state. A remote caller with a revision is better off elsewhere, and the first read tells it so.
        while (hub.Guard.IsHidden && (isFromNow || !watch.IsRemote))
        {
            hub.Guard.ThrowIfRefused();
            _ = await service.ConfirmAsync(ReadConsistency.Eventual, cancellationToken).ConfigureAwait(false);
        }

        // A node that lags may not have applied the upgrade yet.
        if (!hub.Guard.IsHidden && !hub.Newest.Header.HasHistory) _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return isFromNow ? watch.Request.Behind(new WatchBatch(hub.Newest.AppliedIndex, [])) : watch.Request;
    }
}
