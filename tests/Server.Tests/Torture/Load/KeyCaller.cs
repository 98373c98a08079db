using DEngine.Protocol.Messages;
using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture.Load;

/// <summary>Sends random calls to the store, one after another, and records them.</summary>
internal sealed class KeyCaller(Link link, History history, Observer observer, Random random, bool cheats = false)
{
    private static readonly CallKind[] Kinds =
    [
        .. new (CallKind Kind, int Weight)[]
        {
            (CallKind.Get, 50), (CallKind.Range, 50), (CallKind.PastRange, 30), (CallKind.EventualRange, 20), (CallKind.ReadingTxn, 25),
            (CallKind.Put, 70), (CallKind.Delete, 12), (CallKind.Swap, 25), (CallKind.Txn, 60),
            (CallKind.Grant, 5), (CallKind.LeasedPut, 20), (CallKind.Renew, 8), (CallKind.LeaseKeys, 8), (CallKind.Revoke, 2), (CallKind.Compact, 1),
        }.SelectMany(choice => Enumerable.Repeat(choice.Kind, choice.Weight)),
    ];

    private static readonly CallResponse Done = new(Outcome.Done, ""), NoLease = new(Outcome.Refused, ErrorCodes.LeaseNotFound);

    /// <summary>The last lease whose grant was acknowledged. It may have ended since.</summary>
    private Call? _grant;

    private IKeyValueClient Store => link.Store;

    public Task<CallResponse> CallAsync()
    {
        CallKind kind = Kinds[random.Next(Kinds.Length)];
        bool needsLease = kind is CallKind.LeasedPut or CallKind.Renew or CallKind.LeaseKeys or CallKind.Revoke;
        Call call = NewCall(needsLease && _grant is null ? CallKind.Grant : kind);
        if (needsLease && _grant is not null) call = call with { Lease = _grant.Lease, Duration = _grant.Duration };
        Requests generator = new(random, call.Number, observer);
        ReadConsistency consistency = cheats ? Consistency.Eventual : random.Next(3) == 0 ? Consistency.Lease : Consistency.Linearizable;
        return call.Kind switch
        {
            CallKind.Get => GetAsync(call, generator.AnyKey(), consistency),
            CallKind.Range => RangeAsync(call, generator.Interval(), generator.Options() with { Consistency = consistency }),
            CallKind.PastRange => RangeAsync(call, generator.Interval(), generator.Options() with { Revision = generator.PastRevision() }),
            CallKind.EventualRange => RangeAsync(call, generator.Interval(), generator.Options() with { Consistency = Consistency.Eventual }),
            CallKind.ReadingTxn => CommitAsync(call, generator.Transaction(writes: false), consistency),
            CallKind.Put => PutAsync(random.Next(2) == 0 ? generator.HotKey() : Requests.ColdKey(random.Next(Requests.ColdKeys))),
            CallKind.Delete => DeleteAsync(call, generator.UnleasedKey()),
            CallKind.Swap => SwapAsync(call, generator.UnleasedKey(), generator),
            CallKind.Txn => CommitAsync(call, generator.Transaction(writes: true)),
            CallKind.LeasedPut => CommitAsync(call, Txn.Do(Txn.Put(generator.LeasedKey(), generator.ValueFor(""), new PutOptions { Lease = call.Lease }))),
            CallKind.Grant => GrantAsync(call with { Lease = call.Number, Duration = TimeSpan.FromSeconds(random.Next(2, 6)) }),
            CallKind.Renew => RecordAsync(call, async () => await Store.RenewLeaseAsync(call.Lease) is null ? NoLease : Done),
            CallKind.Revoke => RecordAsync(call, async () => await Store.RevokeLeaseAsync(call.Lease) ? Done : NoLease),
            CallKind.LeaseKeys => RecordAsync(call, async () =>
                await Store.GetLeaseAsync(call.Lease, withKeys: true) is { } lease ? Done with { Text = Texts.List(lease.Keys.Select(Texts.Of)) } : NoLease),
            _ => RecordAsync(call, async () => Done with { Text = $"{await Store.CompactAsync(Math.Max(1, observer.SeenThrough - 1500))}" }),
        };
    }

    public Task<CallResponse> PutAsync(string key)
    {
        Call call = NewCall(CallKind.Put);
        byte[] value = new Requests(random, call.Number, observer).ValueFor(key);
        return RecordAsync(call, Txn.Do(Txn.Put(key, value)),
            async () => new(true, await Store.PutAsync(Utf8(key), value.AsMemory()), [new(TxnResponseKind.Put, [])]));
    }

    /// <summary>Sends a linearizable read, which a node serves from its own copy.</summary>
    public Task<CallResponse> RangeAsync(KeyRange keys) => RangeAsync(NewCall(CallKind.Range), keys, new());

    private static ReadOnlyMemory<byte> Utf8(string key) => System.Text.Encoding.UTF8.GetBytes(key);

    private static bool HasChanged(TxnResult result) =>
        result.Responses.Any(response => response.Kind == TxnResponseKind.Put || response.Deleted > 0 || (response.Nested is { } nested && HasChanged(nested)));

    private Call NewCall(CallKind kind) => new(history.NextNumber(), kind, link.FrontEnd, link.Node);

    private Task<CallResponse> GetAsync(Call call, string key, ReadConsistency consistency) => RecordAsync(call, Txn.Do(Txn.Get(key)), async () =>
        await Store.GetAsync(Utf8(key), consistency) is { } entry
            ? new(true, entry.Revision, [new(TxnResponseKind.Get, [entry])])
            : new(true, 0, [new(TxnResponseKind.Get, [])]));

    private Task<CallResponse> RangeAsync(Call call, KeyRange keys, RangeOptions options) => RecordAsync(call, Txn.Do(Txn.Get(keys, options)), async () =>
    {
        RangeResult page = await Store.GetRangeAsync(keys, options);
        return new(true, options.Revision > 0 ? options.Revision : page.Revision,
            [new(TxnResponseKind.Get, page.Entries) { More = page.More, Count = page.Count }]);
    });

    private Task<CallResponse> DeleteAsync(Call call, string key) => RecordAsync(call, Txn.Do(Txn.Delete(key)), async () =>
    {
        ConditionalResult result = await Store.DeleteAsync(Utf8(key));
        return new(true, result.Revision, [new(TxnResponseKind.Delete, []) { Deleted = result.Succeeded ? 1 : 0 }]);
    });

    private Task<CallResponse> SwapAsync(Call call, string key, Requests generator)
    {
        (ReadOnlyMemory<byte>? expected, byte[] value) = (observer.Recent(key)?.Value, generator.ValueFor(key));
        return RecordAsync(call, Txn.If(expected is { } known ? Txn.Value(key).Is(known) : Txn.Absent(key)).Then(Txn.Put(key, value)), async () =>
        {
            ConditionalResult result = await Store.CompareAndSwapAsync(Utf8(key), expected, value.AsMemory());
            return new(result.Succeeded, result.Revision, result.Succeeded ? [new(TxnResponseKind.Put, [])] : []);
        });
    }

    private Task<CallResponse> CommitAsync(Call call, Txn request, ReadConsistency? consistency = null) =>
        RecordAsync(call, request, async () => await Store.CommitAsync(request, consistency));

    private async Task<CallResponse> GrantAsync(Call call)
    {
        CallResponse response = await RecordAsync(call, async () => Done with { Text = $"{(await Store.GrantLeaseAsync(call.Duration, call.Lease)).Id}" });
        if (response.Outcome == Outcome.Done) _grant = call;
        return response;
    }

    private Task<CallResponse> RecordAsync(Call call, Txn request, Func<Task<TxnResult>> send) => RecordAsync(call with { Request = request }, async () =>
    {
        TxnResult result = await send();
        return new CallResponse(Outcome.Done, result.AreValuesUnavailable ? null : Texts.Of(request, result), result.Revision, HasChanged(result));
    });

    private async Task<CallResponse> RecordAsync(Call call, Func<Task<CallResponse>> send)
    {
        history.Begin(call);
        CallResponse response = await link.AskAsync(call, send);
        history.End(call, response);
        if (response == NoLease && random.Next(2) == 0) _grant = null;
        return response;
    }
}
