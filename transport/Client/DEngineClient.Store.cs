using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <content>
/// History, transactions, leases and watches. A class does not expose the default members of its interfaces, so they are declared again here.
/// </content>
public sealed partial class DEngineClient : IStoreClient, IStoreChannel
{
    private readonly StoreCalls _calls;

    StoreCalls IStoreClient.Calls => _calls;

    /// <inheritdoc/>
    public StoreAuth Auth => _calls.Auth;

    /// <inheritdoc/>
    public ValueTask<RangeResult> GetRangeAsync(KeyRange keys, RangeOptions? options = null, CancellationToken cancellationToken = default) =>
        _calls.GetRangeAsync(keys, options, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        _calls.CommitAsync(transaction, consistency, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<long> CompactAsync(long revision, CancellationToken cancellationToken = default) => _calls.CompactAsync(revision, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<long> GetRevisionAtAsync(DateTimeOffset time, CancellationToken cancellationToken = default) =>
        _calls.GetRevisionAtAsync(time, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<RevisionTime?> GetTimeOfAsync(long revision, CancellationToken cancellationToken = default) =>
        _calls.GetTimeOfAsync(revision, cancellationToken);

    /// <inheritdoc/>
    /// <remarks>
    /// While no node is reachable, the watch waits for one, unless <see cref="KeyWatchOptions.EndWhenStale"/> is set. If the node has no capacity for the
    /// watch, the client tries the other nodes, and fails with <see cref="OverloadedException"/> after 5 seconds without capacity. A restore or recovery of the
    /// cluster ends the watch with <see cref="ErrorCodes.HistoryChanged"/>.
    /// </remarks>
    public IAsyncEnumerable<WatchBatch> WatchAsync(KeyRange keys, KeyWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        _calls.WatchAsync(keys, options, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<LeaseInfo> GrantLeaseAsync(TimeSpan timeToLive, long id = 0, CancellationToken cancellationToken = default) =>
        _calls.GrantLeaseAsync(timeToLive, id, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<LeaseInfo?> RenewLeaseAsync(long id, CancellationToken cancellationToken = default) => _calls.RenewLeaseAsync(id, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) => _calls.RevokeLeaseAsync(id, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<LeaseInfo?> GetLeaseAsync(long id, bool withKeys = false, CancellationToken cancellationToken = default) =>
        _calls.GetLeaseAsync(id, withKeys, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<LeaseInfo> ListLeasesAsync(CancellationToken cancellationToken = default) => _calls.ListLeasesAsync(cancellationToken);

    HistoryId IStoreChannel.History
    {
        get
        {
            lock (_gate) return _history;
        }
    }

    Call<byte[]?> IStoreChannel.ExecuteAsync(CommandBuffer command, CancellationToken cancellationToken) => SubmitAsync(
        command,
        static (client, written) => written.Outcome == OperationOutcome.Applied ? written.OtherReply : throw client.ErrorOf(written),
        cancellationToken);

    void IStoreChannel.LeaveSilentNode(TimeSpan silence)
    {
        using (Enter()) _router.LeaveIfSilent(silence, _clock.Now);
    }

    async Call<StoreResponse> IStoreChannel.QueryAsync(StoreQuery query, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        var read = new RemoteRead
        {
            Query = StoreCodec.Encode(query),
            Consistency = consistency ?? _options.DefaultConsistency,
        };
        await ReadAsync(read, cancellationToken);
        return read.Response!;
    }

    IAsyncEnumerable<WatchBatch> IStoreChannel.WatchAsync(WatchRequest request, CancellationToken cancellationToken) => FollowAsync(request, cancellationToken);

    private static InvalidRequestException BeyondLimits() => new(
        "The request is too large: a key, a value or the transaction's length exceeds the node's limits (raft.limits).", ErrorCodes.TooLarge);

    /// <content>Handles the responses to queries.</content>
    private sealed partial class Wire
    {
        public void OnEntry(in ClientEntry message, ReadOnlySpan<byte> value)
        {
            var entry = new KeyValueEntry(default, value.ToArray(), message.Revision)
            {
                CreateRevision = message.CreateRevision,
                Version = message.Version,
                Lease = message.Lease,
            };
            client.OnReadResponse(Id, message.Id, ReadStatus.Ready, read => new ScanPage([entry with { Key = read.Key }], entry.Revision, false));
        }

        public bool OnQueryResponse(in ClientAnswer message, ReadOnlySpan<byte> response)
        {
            if (message.Status == ReadStatus.Ready && ServiceResponse.IsIn(response)) return OnServiceResponse(message.Id, response);
            if (message.Status == ReadStatus.Overloaded && RejectionCodec.Read(OperationOutcome.Overloaded, response) is { IsQuotaOrShare: true } rejection)
            {
                client.OnReadDeferred(Id, message.Id, rejection);
                return true;
            }

            StoreResponse? served = StoreCodec.TryReadResponse(response.ToArray());
            if (served is null && message.Status == ReadStatus.Ready) return false;
            client.OnReadResponse(Id, message.Id, message.Status, read =>
            {
                read.Response = served;
                return served!.Pages is [var page, ..] ? new ScanPage(page.Entries, page.Revision, page.More) : new ScanPage([], served.AppliedIndex, false);
            });
            return true;
        }
    }
}
