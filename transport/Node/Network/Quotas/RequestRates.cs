using System.Collections.Concurrent;
using DEngine.Core.DiskSpace;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Threads;

namespace DEngine.Network.Quotas;

/// <summary>Enforces each user's quota of requests per second on this node, across all front ends. Thread-safe.</summary>
internal sealed class RequestRates(StoreService service)
{
    /// <summary>
    /// The bounds of the delay before a rejection is returned over HTTP or gRPC. Those clients may retry immediately, and would then cost the node more than
    /// they did without a quota. The delay is random, or callers that were rejected together would keep retrying together. Native clients back off by
    /// themselves.
    /// </summary>
    public const int RejectionPauseMsMin = 250, RejectionPauseMsMax = 750;

    private readonly ConcurrentDictionary<string, RateBucket> _buckets = new(StringComparer.Ordinal);
    private readonly DelayedRejections _paused = new();

    /// <summary>The quotas for which unused buckets were last removed.</summary>
    private volatile QuotaTable _prunedFor = QuotaTable.Empty;

    /// <summary>Whether any rate quota may apply. If false, no request is counted.</summary>
    public bool MayReject => service.Access.IsEnabled && !Quotas.Users.IsEmpty;

    private QuotaTable Quotas => service.Store?.Newest.Quotas ?? QuotaTable.Empty;

    /// <inheritdoc cref="RateBucket.RateAt"/>
    public long RateOf(string user) => _buckets.TryGetValue(user, out RateBucket? bucket) ? bucket.RateAt(service.Now) : 0;

    /// <summary>
    /// Returns whether a native client's query only fetches the result of a transaction that was applied. Such a query is not counted, because the transaction
    /// has already been checked, and a rejection would withhold the values that it has deleted. The client may send it to any node, so this has to be evident
    /// from the query itself.
    /// </summary>
    public static bool IsExempt(StoreQuery query) =>
        query is StoreQuery.Ranges { Queries.Count: > 0 } ranges && ranges.Queries.All(static range => range.IsOfAppliedTransaction);

    /// <summary>Counts a request. Returns the rejection, or null if the caller is within its rate limit or has none.</summary>
    public Rejection? Count(Caller caller)
    {
        if (!MayReject || caller.ClaimedName is not { } user) return null;
        QuotaTable quotas = Quotas;
        if (!ReferenceEquals(quotas, _prunedFor)) RemoveUnusedBuckets(quotas);

        // A caller that only claims a name must not use up that user's rate limit.
        if (quotas.Users.GetValueOrDefault(user)?.RequestsPerSecond is not { } limit || caller.UserIn(service.Access.State) is null) return null;
        return _buckets.GetOrAdd(user, static _ => new RateBucket()).TryTake(limit, service.Now) ? null
            : new Rejection(CommandStatus.Overloaded, RejectionCause.RateQuota) { Subject = user, Limit = limit, Node = new NodeId(service.Node) };
    }

    /// <summary>Counts one step of a front end's request. Once a step has been allowed, the further steps of that request are not counted.</summary>
    public Rejection? Count(in RequestContext context)
    {
        if (context.IsWithinRate is { Value: true }) return null;
        Rejection? rejection = Count(context.Caller);
        context.IsWithinRate?.Value = rejection is null;
        return rejection;
    }

    /// <summary>
    /// Returns whether a command is allowed despite exceeding the rate limit. That is the case if it adds no data and reads no range, like a deletion or a
    /// renewal, or if it has already been applied.
    /// </summary>
    /// <param name="payload">The command, preceded by its session header, which is all zeros if it has no session yet.</param>
    /// <param name="rejection">The rejection that the command would otherwise get.</param>
    /// <param name="mayBeRepeat">Whether the command may be a retry. If false, the event loop need not be asked.</param>
    public async Call<bool> IsExemptAsync(ReadOnlyMemory<byte> payload, Rejection rejection, bool mayBeRepeat)
    {
        if (!DiskGrowth.IsCausedBy(new UnwrappedCommand(EntryKind.Command, payload)) && !ReadsRange(payload.Span)) return true;
        try
        {
            return mayBeRepeat && await service.Loop.CallAsync((node, _) => node.IsRetry(payload.Span, rejection.Subject)).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Counts a command that has no session yet, and throws if it is rejected.</summary>
    public async Call<bool> DemandAsync(RequestContext context, CommandBuffer command, CancellationToken cancellationToken)
    {
        if (Count(context) is not { } rejection) return true;
        if (!await IsExemptAsync(command.Fill(0, 0, 0), rejection, mayBeRepeat: ServiceCommand.TryFind(command.Span, out _)).ConfigureAwait(false))
            return await RejectAsync<bool>(rejection, command.Length, cancellationToken).ConfigureAwait(false);
        context.IsWithinRate?.Value = true;
        return true;
    }

    /// <summary>Counts a read that holds <paramref name="bytes"/> bytes, and throws if it is rejected.</summary>
    public Call<bool> DemandAsync(in RequestContext context, long bytes, CancellationToken cancellationToken) =>
        Count(context) is { } rejection ? RejectAsync<bool>(rejection, bytes, cancellationToken) : new(true);

    /// <summary>
    /// Throws the rejection's exception for a request that holds <paramref name="bytes"/> bytes, after a random delay unless too many of the user's requests
    /// are already delayed.
    /// </summary>
    public async Call<T> RejectAsync<T>(Rejection rejection, long bytes, CancellationToken cancellationToken)
    {
        if (!_paused.TryAdd(rejection.Subject, bytes)) throw rejection.ToException();
        try
        {
            await Task.Delay(Random.Shared.Next(RejectionPauseMsMin, RejectionPauseMsMax), cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _paused.Remove(rejection.Subject, bytes);
        }

        throw rejection.ToException();
    }

    private static bool ReadsRange(ReadOnlySpan<byte> payload) =>
        payload[SessionEnvelope.HeaderSize..] is var command && StoreCommand.IsTransaction(command)
        && StoreCommand.TryRead(command) is StoreCommand.Transact transact && ReadsRange(transact.Transaction);

    private static bool ReadsRange(TxnOperation operation) => operation is GetOperation { Keys.IsSingleKey: false } || (operation is Txn transaction
        && (Array.Exists(transaction.Conditions, static condition => !condition.Keys.IsSingleKey)
            || transaction.Success.Concat(transaction.Failure).Any(ReadsRange)));

    private void RemoveUnusedBuckets(QuotaTable quotas)
    {
        _prunedFor = quotas;
        foreach (string user in _buckets.Keys.Where(user => !quotas.Users.ContainsKey(user))) _buckets.TryRemove(user, out _);
    }
}
