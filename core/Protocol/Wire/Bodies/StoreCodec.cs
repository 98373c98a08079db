using System.Buffers;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Wire.Bodies;

/// <summary>
/// Encodes the queries, responses, watch requests and batches that are attached to messages. Decoding never throws. It returns a value that refers to the input
/// bytes, or null if they are invalid.
/// </summary>
internal static class StoreCodec
{
    private const byte RangesKind = 0, EvaluateKind = 1, LeaseKind = 2, LeasesKind = 3, UsersKind = 4, RevisionAtKind = 5, TimeOfKind = 6;

    public static ReadOnlyMemory<byte> Encode(StoreQuery query)
    {
        var bytes = new ArrayBufferWriter<byte>();
        var fields = new FieldWriter(bytes);
        switch (query)
        {
            case StoreQuery.Ranges ranges:
                fields.Byte(RangesKind).Number(ranges.Queries.Count);
                foreach (RangeQuery range in ranges.Queries) fields.Range(range.Keys).Options(range.Options).Number(range.BeforeStep);
                break;
            case StoreQuery.Evaluate evaluate:
                TxnCodec.Write(fields.Byte(EvaluateKind), evaluate.Transaction);
                break;
            case StoreQuery.Lease lease:
                fields.Byte(LeaseKind).Number(lease.Id).Flags(lease.KeysAfter.HasValue);
                if (lease.KeysAfter is { } after) fields.Bytes(after.Span);
                break;
            case StoreQuery.Leases leases:
                fields.Byte(LeasesKind).Number(leases.FromId);
                break;
            case StoreQuery.Users users:
                fields.Byte(UsersKind).Byte((byte)users.Question).Name(users.Name);
                break;
            case StoreQuery.RevisionAt at:
                fields.Byte(RevisionAtKind).Number(at.DateMs);
                break;
            case StoreQuery.TimeOf time:
                fields.Byte(TimeOfKind).Number(time.Revision);
                break;
            default:
                throw new InvariantViolationException($"unknown query {query}");
        }

        return bytes.WrittenMemory;
    }

    /// <summary>Parses a query. Returns null if it is malformed, or is a transaction that writes.</summary>
    public static StoreQuery? TryReadQuery(ReadOnlyMemory<byte> bytes)
    {
        var fields = new FieldReader(bytes);
        StoreQuery query = fields.Byte(max: TimeOfKind) switch
        {
            RangesKind => new StoreQuery.Ranges(fields.List(StoreLimits.PartsCeiling, ReadRange)),
            EvaluateKind => new StoreQuery.Evaluate(TxnCodec.Read(fields)),
            LeaseKind => new StoreQuery.Lease(fields.Number(), fields.Flags(1)[0] ? fields.Bytes() : default(ReadOnlyMemory<byte>?)),
            LeasesKind => new StoreQuery.Leases(fields.Number()),
            RevisionAtKind => new StoreQuery.RevisionAt(fields.Number(0, EntryDate.MsMax)),
            TimeOfKind => new StoreQuery.TimeOf(fields.Number(min: 1)),
            _ => new StoreQuery.Users((AccessQueryKind)fields.Byte((byte)AccessQueryKind.GetRole), fields.Name()),
        };
        return fields.IsComplete && query is not StoreQuery.Evaluate { Transaction.IsReadOnly: false } ? query : null;
    }

    public static void Write(FieldWriter fields, StoreResponse response)
    {
        fields.Byte((byte)response.Status).Number(response.AppliedIndex).Number(response.StoreRevision).Number(response.CompactRevision)
            .Flags(response.More,
                response.Reply is not null, response.Access is not null, response.Time is not null);
        response.Reply?.Write(fields);
        response.Access?.Write(fields);
        if (response.Time is { } time) fields.Byte((byte)time.Kind).Numbers(time.Revision, time.EarlierMs, time.LaterMs);
        fields.Number(response.Pages.Count);
        foreach (RangeResult page in response.Pages) Write(fields, page);
        fields.Number(response.Leases.Count);
        foreach (LeaseInfo lease in response.Leases) Write(fields, lease);
    }

    public static StoreResponse? TryReadResponse(ReadOnlyMemory<byte> bytes)
    {
        var fields = new FieldReader(bytes);
        var response =
            new StoreResponse((StoreStatus)fields.Byte((byte)StoreStatus.UpgradeRequired), fields.Number(min: 0), fields.Number(min: 0), fields.Number(min: 0));
        FieldFlags flags = fields.Flags(4);
        response = response with
        {
            More = flags[0],
            Reply = flags[1] ? StoreReply.Read(fields) : null,
            Access = flags[2] ? AccessView.Read(fields) : null,
            Time = flags[3] ? ReadTime(fields) : null,
            Pages = fields.List(StoreLimits.PartsCeiling, ReadPage),
            Leases = fields.List(StoreLimits.PageEntriesMax, ReadLease),
        };
        return fields.IsComplete ? response : null;
    }

    public static ReadOnlyMemory<byte> Encode(WatchRequest request)
    {
        var bytes = new ArrayBufferWriter<byte>();
        KeyWatchOptions options = request.Options;
        new FieldWriter(bytes).Flags(options.WithPrevious, options.SkipPuts, options.SkipDeletes, options.WithProgress)
            .Range(request.Keys).Number(options.FromRevision).Number(request.Offset);
        return bytes.WrittenMemory;
    }

    public static WatchRequest? TryReadWatch(ReadOnlyMemory<byte> bytes)
    {
        var fields = new FieldReader(bytes);
        FieldFlags flags = fields.Flags(4);
        KeyRange keys = fields.Range();
        var options = new KeyWatchOptions
        {
            WithPrevious = flags[0],
            SkipPuts = flags[1],
            SkipDeletes = flags[2],
            WithProgress = flags[3],
            FromRevision = fields.Number(min: 0),
        };
        var request = new WatchRequest(keys, options) { Offset = (int)fields.Number(0, int.MaxValue) };
        return fields.IsComplete ? request : null;
    }

    public static void Write(FieldWriter fields, WatchBatch batch)
    {
        fields.Number(batch.Revision).Number(batch.Offset).Number(batch.Events.Count);
        foreach (KeyEvent change in batch.Events)
        {
            Write(fields.Flags(change.Type == KeyEventType.Delete, change.Previous.HasValue), change.Entry);
            if (change.Previous is { } previous) Write(fields, previous);
        }
    }

    public static WatchBatch? TryReadBatch(ReadOnlyMemory<byte> bytes)
    {
        var fields = new FieldReader(bytes);
        (long revision, int offset) = (fields.Number(min: 0), (int)fields.Number(0, int.MaxValue));
        var batch = new WatchBatch(revision, fields.List(StoreLimits.PageEntriesMax, ReadEvent)) { Offset = offset };
        return fields.IsComplete ? batch : null;
    }

    private static RangeQuery ReadRange(FieldReader fields) =>
        new(fields.Range(), fields.Options()) { BeforeStep = (int)fields.Number(0, RangeQuery.WholeRevision) };

    private static TimeResponse ReadTime(FieldReader fields) =>
        new((TimeResultKind)fields.Byte((byte)TimeResultKind.Future), fields.Number(min: 0),
            fields.Number(0, EntryDate.MsMax), fields.Number(0, EntryDate.MsMax));

    private static KeyEvent ReadEvent(FieldReader fields)
    {
        FieldFlags flags = fields.Flags(2);
        return new KeyEvent(flags[0] ? KeyEventType.Delete : KeyEventType.Put, ReadEntry(fields), flags[1] ? ReadEntry(fields) : null);
    }

    private static void Write(FieldWriter fields, in KeyValueEntry entry) =>
        fields.Bytes(entry.Key.Span).Bytes(entry.Value.Span).Number(entry.Revision).Number(entry.CreateRevision).Number(entry.Version).Number(entry.Lease);

    private static KeyValueEntry ReadEntry(FieldReader fields) =>
        new(fields.Bytes(), fields.Bytes(), fields.Number(min: 0))
        {
            CreateRevision = fields.Number(min: 0),
            Version = fields.Number(min: 0),
            Lease = fields.Number(),
        };

    private static void Write(FieldWriter fields, RangeResult page)
    {
        fields.Flags(page.More, page.Count.HasValue).Number(page.Entries.Count);
        foreach (KeyValueEntry entry in page.Entries) Write(fields, entry);
        if (page.Count is { } count) fields.Number(count);
        fields.Number(page.Revision).Number(page.StoreRevision);
    }

    private static RangeResult ReadPage(FieldReader fields)
    {
        FieldFlags flags = fields.Flags(2);
        KeyValueEntry[] entries = fields.List(StoreLimits.PageEntriesMax, ReadEntry);
        return new RangeResult(entries, flags[0], flags[1] ? fields.Number(min: 0) : null, fields.Number(min: 0)) { StoreRevision = fields.Number(min: 0) };
    }

    private static void Write(FieldWriter fields, LeaseInfo lease)
    {
        fields.Number(lease.Id).Number(lease.TimeToLive.Ticks).Number(lease.Remaining.Ticks).Flags(lease.KeyCount.HasValue);
        if (lease.KeyCount is { } count) fields.Number(count);
        fields.Number(lease.Keys.Count);
        foreach (ReadOnlyMemory<byte> key in lease.Keys) fields.Bytes(key.Span);
    }

    private static LeaseInfo ReadLease(FieldReader fields) => new(fields.Number(), new TimeSpan(fields.Number()), new TimeSpan(fields.Number()))
    {
        KeyCount = fields.Flags(1)[0] ? (int)fields.Number(0, int.MaxValue) : null,
        Keys = fields.List(StoreLimits.PageEntriesMax, static fields => fields.Bytes()),
    };
}
