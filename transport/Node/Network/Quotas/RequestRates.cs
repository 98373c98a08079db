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

/// <summary>Holds each user to its quota of requests a second at this node, for all faces together. Any thread.</summary>
internal sealed class RequestRates(StoreService service)
{
    /// <summary>
    /// A refusal over HTTP or gRPC is held back. Their clients may ask again at once, and would then cost the node more than they did without a quota. The pause
    /// is random, or callers that were refused together would return together for ever. Native clients back off by themselves.
    /// </summary>
    public const int RefusalPauseMsMin = 250, RefusalPauseMsMax = 750;

    private readonly ConcurrentDictionary<string, RateBucket> _buckets = new(StringComparer.Ordinal);
    private readonly PausedRefusals _paused = new();

    /// <summary>The quotas for which buckets were last dropped.</summary>
    private volatile QuotaTable _tidied = QuotaTable.Empty;

    /// <summary>False: no request is counted.</summary>
    public bool MayRefuse => service.Access.IsEnabled && !Quotas.Users.IsEmpty;

    private QuotaTable Quotas => service.Store?.Newest.Quotas ?? QuotaTable.Empty;

    /// <inheritdoc cref="RateBucket.RateAt"/>
    public long RateOf(string user) => _buckets.TryGetValue(user, out RateBucket? bucket) ? bucket.RateAt(service.Now) : 0;

    /// <summary>
    /// Whether a native client's query only fetches the result of a transaction that was applied. Such a query is not counted: the transaction has been judged
    /// already, and a refusal would withhold the values that it has deleted. The client may ask any node, so the query itself has to tell.
    /// </summary>
    public static bool IsExempt(StoreQuery query) =>
        query is StoreQuery.Ranges { Queries.Count: > 0 } ranges && ranges.Queries.All(static range => range.IsOfAppliedTransaction);

    /// <summary>Counts a request. Null: its caller is within its rate, or has none.</summary>
    public Refusal? Count(Caller caller)
    {
        if (!MayRefuse || caller.ClaimedName is not { } user) return null;
        QuotaTable quotas = Quotas;
        if (!ReferenceEquals(quotas, _tidied)) DropBucketsBeside(quotas);

        // A caller that only claims a name must not use up that user's rate.
        if (quotas.Users.GetValueOrDefault(user)?.RequestsPerSecond is not { } limit || caller.UserIn(service.Access.State) is null) return null;
        return _buckets.GetOrAdd(user, static _ => new RateBucket()).TryTake(limit, service.Now) ? null
            : new Refusal(CommandStatus.Overloaded, RefusalCause.RateQuota) { Subject = user, Limit = limit, Node = new NodeId(service.Node) };
    }

    /// <summary>The same for one step of a face's request, of which only the first counts.</summary>
    public Refusal? Count(in RequestContext context)
    {
        if (context.IsWithinRate is { Value: true }) return null;
        Refusal? refusal = Count(context.Caller);
        context.IsWithinRate?.Value = refusal is null;
        return refusal;
    }

    /// <summary>Whether a command passes beyond the rate: it adds no data and reads no range, as a deletion or a renewal, or it has been applied before.</summary>
    /// <param name="payload">The command behind its session's header, which is zero if it has no session yet.</param>
    /// <param name="refusal">That it would get.</param>
    /// <param name="mayBeRepeat">False spares the question to the loop.</param>
    public async Call<bool> IsExemptAsync(ReadOnlyMemory<byte> payload, Refusal refusal, bool mayBeRepeat)
    {
        if (!DiskGrowth.IsCausedBy(new UnwrappedCommand(EntryKind.Command, payload)) && !ReadsRange(payload.Span)) return true;
        try
        {
            return mayBeRepeat && await service.Loop.CallAsync((node, _) => node.IsRepeat(payload.Span, refusal.Subject)).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Counts a command that has no session yet, and throws its refusal.</summary>
    public async Call<bool> DemandAsync(RequestContext context, CommandBuffer command, CancellationToken cancellationToken)
    {
        if (Count(context) is not { } refusal) return true;
        if (!await IsExemptAsync(command.Fill(0, 0, 0), refusal, mayBeRepeat: ServiceCommand.TryFind(command.Span, out _)).ConfigureAwait(false))
            return await RefuseAsync<bool>(refusal, command.Length, cancellationToken).ConfigureAwait(false);
        context.IsWithinRate?.Value = true;
        return true;
    }

    /// <summary>Counts a read that holds so many bytes, and throws its refusal.</summary>
    public Call<bool> DemandAsync(in RequestContext context, long bytes, CancellationToken cancellationToken) =>
        Count(context) is { } refusal ? RefuseAsync<bool>(refusal, bytes, cancellationToken) : new(true);

    /// <summary>Ends with the refusal's exception, for a request that holds so many bytes.</summary>
    public async Call<T> RefuseAsync<T>(Refusal refusal, long bytes, CancellationToken cancellationToken)
    {
        if (!_paused.TryAdd(refusal.Subject, bytes)) throw refusal.ToException();
        try
        {
            await Task.Delay(Random.Shared.Next(RefusalPauseMsMin, RefusalPauseMsMax), cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _paused.Remove(refusal.Subject, bytes);
        }

        throw refusal.ToException();
    }

    private static bool ReadsRange(ReadOnlySpan<byte> payload) =>
        payload[SessionEnvelope.HeaderSize..] is var command && StoreCommand.IsTransaction(command)
        && StoreCommand.TryRead(command) is StoreCommand.Transact transact && ReadsRange(transact.Transaction);

    private static bool ReadsRange(TxnOperation operation) => operation is GetOperation { Keys.IsSingleKey: false } || (operation is Txn transaction
        && (Array.Exists(transaction.Conditions, static condition => !condition.Keys.IsSingleKey) || transaction.Success.Concat(transaction.Failure).Any(ReadsRange)));

    private void DropBucketsBeside(QuotaTable quotas)
    {
        _tidied = quotas;
        foreach (string user in _buckets.Keys.Where(user => !quotas.Users.ContainsKey(user))) _buckets.TryRemove(user, out _);
    }
}
