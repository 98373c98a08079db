using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>
/// Ranges, transactions, leases and watches over a channel. Each request is checked here before it is sent. See <see cref="IKeyValueClient"/>.
/// </summary>
internal sealed partial class StoreCalls(IStoreChannel channel, TxnRules rules)
{
    private static readonly StoreQuery.Ranges EmptyQuery = new([]);

    /// <summary>The lineage of the cluster that responded last.</summary>
    public HistoryId History => channel.History;

    /// <exception cref="NotSupportedException">The client is an application's own implementation, and does not implement the member.</exception>
    public static StoreCalls Of(IKeyValueClient client) => (client as IStoreClient)?.Calls ?? throw new NotSupportedException(
        $"{client.GetType().Name} implements only the required members of IKeyValueClient. Implement the members that have a default implementation too, "
        + "by forwarding them to a DEngine client.");

    /// <returns>The client's channel, or null if the client is an application's own implementation.</returns>
    public static IStoreChannel? ChannelOf(IKeyValueClient client) => (client as IStoreClient)?.Calls.Channel;

    private IStoreChannel Channel => channel;

    public Call<RangeResult> GetRangeAsync(KeyRange keys, RangeOptions? options, CancellationToken cancellationToken) =>
        GetRangeAsync(keys, options, memory: null, cancellationToken);

    /// <remarks>See <see cref="StoreQuery.Memory"/>.</remarks>
    public async Call<RangeResult> GetRangeAsync(KeyRange keys, RangeOptions? options, IResponseMemory? memory, CancellationToken cancellationToken)
    {
        options ??= RangeOptions.Default;
        ThrowIf(rules.Validate(keys) ?? TxnRules.Validate(options));
        var query = new StoreQuery.Ranges([new RangeQuery(keys, options)]) { Memory = memory };
        return (await QueryAsync(query, options.Consistency, cancellationToken)).Pages[0];
    }

    public Call<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency, CancellationToken cancellationToken) =>
        CommitAsync(transaction, consistency, memory: null, cancellationToken);

    /// <remarks>See <see cref="StoreQuery.Memory"/>.</remarks>
    public async Call<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency, IResponseMemory? memory, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ThrowIf(rules.Validate(transaction));
        CommandBuffer command = new StoreCommand.Transact(transaction).Encode();
        if (command.Length > rules.TransactionBytesMax)
            throw new InvalidRequestException(
                $"The transaction has {command.Length} bytes; at most {rules.TransactionBytesMax} are allowed.", ErrorCodes.TooLarge);
        if (transaction.IsReadOnly) return await EvaluateAsync(transaction, consistency, memory, cancellationToken);

        var outcome = new TxnOutcome(transaction, await ExecuteAsync(command, cancellationToken));
        try
        {
            return outcome.ToResult(await ReadPagesAsync(outcome, [], memory, cancellationToken));
        }
        catch (Exception error) when (error is DEngineException or OperationCanceledException or ObjectDisposedException or IOException)
        {
            // The transaction has been applied, and an exception would suggest that it has not.
            return outcome.ToResult(pages: null);
        }
    }

    public async Call<long> CompactAsync(long revision, CancellationToken cancellationToken)
    {
        if (revision < 1) throw new InvalidRequestException($"The revision to compact to must be 1 or greater, not {revision}.");
        return (await ExecuteAsync(new StoreCommand.Compact(revision).Encode(), cancellationToken)).Detail;
    }

    public async Call<long> GetRevisionAtAsync(DateTimeOffset time, CancellationToken cancellationToken)
    {
        var query = new StoreQuery.RevisionAt(Math.Max(0, time.ToUnixTimeMilliseconds()));
        StoreResponse response = await channel.QueryAsync(query, ReadConsistency.Linearizable, cancellationToken);
        return response.Time is not { } found ? throw StoreErrors.TimesNeedUpgrade()
            : found.Kind == TimeResultKind.Exact ? found.Revision
            : throw TimeUnavailableException.Of(time, found);
    }

    /// <remarks>Any node that has reached the revision knows its time, and needs no quorum for it.</remarks>
    public async Call<RevisionTime?> GetTimeOfAsync(long revision, CancellationToken cancellationToken)
    {
        if (revision < 1) throw new InvalidRequestException($"The revision must be 1 or greater, not {revision}.");
        return (await QueryAsync(new StoreQuery.TimeOf(revision), ReadConsistency.Eventual, cancellationToken)).Time is { EarlierMs: > 0 } span
            ? new RevisionTime(DateTimeOffset.FromUnixTimeMilliseconds(span.EarlierMs), DateTimeOffset.FromUnixTimeMilliseconds(span.LaterMs))
            : null;
    }

    public IAsyncEnumerable<WatchBatch> WatchAsync(KeyRange keys, KeyWatchOptions? options, CancellationToken cancellationToken)
    {
        options ??= new KeyWatchOptions();
        ThrowIf(rules.Validate(keys));
        if (options.FromRevision < 0)
            throw new InvalidRequestException($"The watch's start revision must be 1 or greater, or 0 to watch from now, not {options.FromRevision}.");
        if (!keys.End.IsEmpty && !keys.Contains(keys.Start.Span))
            throw new InvalidRequestException("The watch range is empty: its end must be greater than its start.");

        // Copy the keys, because the watch outlives this call, while the caller's buffers may not.
        return channel.WatchAsync(new WatchRequest(keys.Copy(), options), cancellationToken);
    }

    private static void ThrowIf(RequestError? error)
    {
        if (error is not null) throw error.ToException();
    }

    private async Call<TxnResult> EvaluateAsync(Txn transaction, ReadConsistency? consistency, IResponseMemory? memory, CancellationToken cancellationToken)
    {
        StoreResponse response = await QueryAsync(new StoreQuery.Evaluate(transaction) { Memory = memory }, consistency, cancellationToken);
        var outcome = new TxnOutcome(transaction, response.Reply!);
        return outcome.ToResult(await ReadPagesAsync(outcome, [.. response.Pages], memory, cancellationToken));
    }

    /// <summary>
    /// Reads the missing pages. Each read specifies its revision, so any node that has reached that revision returns the same result, and needs no quorum for
    /// it.
    /// </summary>
    private async Call<List<RangeResult>> ReadPagesAsync(
        TxnOutcome outcome, List<RangeResult> pages, IResponseMemory? memory, CancellationToken cancellationToken)
    {
        for (long bytes = 0; pages.Count < outcome.Reads.Count;)
        {
            if (bytes > StoreLimits.ResultBytesMax)
                throw new InvalidRequestException(
                    $"The entries that the transaction reads exceed {StoreLimits.ResultBytesMax >> 20} MiB. Split the reads across several requests.",
                    ErrorCodes.TooLarge);
            var query = new StoreQuery.Ranges([.. outcome.Reads.Skip(pages.Count)]) { Memory = memory };
            StoreResponse response = await QueryAsync(query, ReadConsistency.Eventual, cancellationToken);
            pages.AddRange(response.Pages);
            if (pages.Count < outcome.Reads.Count)
                bytes += response.Pages.Sum(static page => page.Entries.Sum(static entry => (long)entry.Key.Length + entry.Value.Length));
        }

        return pages;
    }

    private async Call<StoreResponse> QueryAsync(StoreQuery query, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        StoreResponse response = await channel.QueryAsync(query, consistency, cancellationToken);
        return response.Status == StoreStatus.Ok ? response : throw StoreErrors.Of(response.Status, response.Detail);
    }

    private async Call<StoreReply> ExecuteAsync(CommandBuffer command, CancellationToken cancellationToken)
    {
        StoreReply reply = await TryExecuteAsync(command, cancellationToken);
        return reply.Status == StoreStatus.Ok ? reply : throw StoreErrors.Of(reply.Status, reply.Detail);
    }

    /// <summary>Executes a command and returns its reply, even if the store has rejected the command.</summary>
    private async Call<StoreReply> TryExecuteAsync(CommandBuffer command, CancellationToken cancellationToken) =>
        await channel.ExecuteAsync(command, cancellationToken) is { } bytes && StoreReply.TryRead(bytes) is { } reply
            ? reply
            : throw StoreErrors.UpgradeRequired();
}
