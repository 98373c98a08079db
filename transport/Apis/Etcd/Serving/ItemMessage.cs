using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Keys;
using DEngine.Network.Responses;
using DEngine.Protocol.Identity;
using Google.Protobuf;
using RustEvent = DEngine.Etcd.Rpc.Rust.WatchResponse;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Describes the message type that a list's items are converted to. Every field of these messages has a number below 16, and therefore a one-byte tag.
/// </summary>
/// <param name="Of">Creates the message, without copying a value.</param>
/// <param name="SizeOf">Returns the message's exact protobuf size, without reading a value.</param>
internal sealed record ItemMessage(Func<KeyEvent, IMessage> Of, Func<ItemOutline, int> SizeOf)
{
    public static ItemMessage KeyValue { get; } =
        new(static item => ResponseBuilder.KeyValueOf(item.Entry), static item => KeyValueSize(item.Change.Entry, item.ValueBytes));

    public static ItemMessage Event { get; } = new(EventOf, static item =>
        NumberSize(item.Change.Type == KeyEventType.Put ? 0 : 1) + BytesSize(KeyValueSize(item.Change.Entry, item.ValueBytes))
        + (item.Change.Previous is { } previous ? BytesSize(KeyValueSize(previous, item.PreviousBytes)) : 0));

    /// <summary>A key-value pair of d-engine's service.</summary>
    public static ItemMessage Pair { get; } =
        new(static item => PairOf(item.Entry), static item => BytesSize(item.Change.Entry.Key.Length) + BytesSize(item.ValueBytes));

    /// <summary>A watch event of d-engine's service.</summary>
    public static ItemMessage RustEvent { get; } =
        new(RustEventOf, static item => RustEventOf(item.Change).CalculateSize() + BytesSize(item.ValueBytes) + BytesSize(item.PreviousBytes));

    /// <summary>Returns the same message type with the revisions of the etcd API.</summary>
    public ItemMessage With(RevisionJumps jumps) => jumps.Offset == 0 ? this : Converting(jumps);

    public static Event EventOf(KeyEvent change) => new()
    {
        Type = change.Type == KeyEventType.Put ? Rpc.Event.Types.EventType.Put : Rpc.Event.Types.EventType.Delete,
        Kv = ResponseBuilder.KeyValueOf(change.Entry),
        PrevKv = change.Previous is { } previous ? ResponseBuilder.KeyValueOf(previous) : null,
    };

    public static Rpc.Rust.Pair PairOf(KeyValueEntry entry) =>
        new() { Key = UnsafeByteOperations.UnsafeWrap(entry.Key), Value = UnsafeByteOperations.UnsafeWrap(entry.Value) };

    public static RustEvent RustEventOf(KeyEvent change) => new()
    {
        Key = UnsafeByteOperations.UnsafeWrap(change.Entry.Key),
        Value = UnsafeByteOperations.UnsafeWrap(change.Entry.Value),
        EventType = change.Type == KeyEventType.Put ? Rpc.Rust.WatchResponse.Types.Kind.Put : Rpc.Rust.WatchResponse.Types.Kind.Delete,
        Revision = (ulong)change.Entry.Revision,
        PrevValue = UnsafeByteOperations.UnsafeWrap(change.Previous?.Value ?? default),
    };

    /// <summary>Returns the encoded size of a field with <paramref name="length"/> bytes of content. An empty field is omitted.</summary>
    public static int BytesSize(int length) => length == 0 ? 0 : 1 + CodedOutputStream.ComputeLengthSize(length) + length;

    public static int NumberSize(long number) => number == 0 ? 0 : 1 + CodedOutputStream.ComputeInt64Size(number);

    public static int KeyValueSize(in KeyValueEntry entry, int valueBytes) => BytesSize(entry.Key.Length) + BytesSize(valueBytes)
        + NumberSize(entry.CreateRevision) + NumberSize(entry.Revision) + NumberSize(entry.Version) + NumberSize(entry.Lease);

    private ItemMessage Converting(RevisionJumps jumps) =>
        new(item => Of(jumps.ToEtcd(item)), item => SizeOf(item with { Change = jumps.ToEtcd(item.Change) }));
}
