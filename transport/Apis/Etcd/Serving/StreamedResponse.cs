using DEngine.Etcd.Gateway;
using DEngine.Network.Responses;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Holds the lists of one message whose items are streamed from the store. The message itself contains everything else, and leaves those fields empty.
/// <see cref="LongProto"/> and <see cref="LongJson"/> send the two together.
/// </summary>
internal sealed class StreamedResponse(ResponseMemoryPool pool)
{
    /// <summary>The space that is allowed for everything but the lists in the response of the longest transaction.</summary>
    private const int FramingBytesMax = 64 << 10;

    private readonly Dictionary<IMessage, StoredField> _byOwner = new(ReferenceEqualityComparer.Instance);

    public ResponseMemoryPool ResponsePool => pool;

    /// <summary>Whether the message is the response to a write that has been applied. No error may then imply that the write failed.</summary>
    public bool IsWrite { get; private set; }

    /// <summary>Whether the message would exceed 2 GiB, the most that Protobuf and its clients accept.</summary>
    public bool ExceedsMessage => _byOwner.Values.Sum(static stored => stored.Part.Bytes) > int.MaxValue - FramingBytesMax;

    /// <summary>Sends a part of a stream, and resets the stream if that fails. After a partial message, the client could not parse anything else.</summary>
    public static async Task ResetOnFailureAsync(HttpContext context, Func<Task> send)
    {
        try
        {
            await send().ConfigureAwait(false);
        }
        catch (Exception error)
        {
            context.Abort();
            if (error is DEngineException) throw EtcdErrors.Own(StatusCode.Unavailable, error.Message);
            throw;
        }
    }

    /// <summary>Measures the next items of a list, and registers them as a field of a message.</summary>
    /// <param name="owner">The message, or one that is nested in it. Each message has at most one such field.</param>
    /// <param name="field">The field number.</param>
    /// <param name="item">The field's type.</param>
    /// <param name="list">The list, whose position advances when the message is sent.</param>
    /// <param name="countMax">The maximum number of items.</param>
    /// <param name="bytesMax">The maximum protobuf size of the items. The first item is always included.</param>
    /// <exception cref="DEngineException">The list's revision is no longer available.</exception>
    public ListPart Add(IMessage owner, int field, ItemMessage item, StoredList list, long countMax = long.MaxValue, long bytesMax = long.MaxValue)
    {
        ListPart part = list.Measure(outline => ItemMessage.BytesSize(item.SizeOf(outline)), countMax, bytesMax);
        if (part.Count > 0) _byOwner.Add(owner, new StoredField(field, item, list, part));
        return part;
    }

    public StoredField? Find(IMessage owner, FieldDescriptor field) =>
        _byOwner.TryGetValue(owner, out StoredField? stored) && stored.Number == field.FieldNumber ? stored : null;

    /// <summary>Attaches these lists to a unary call, as the lists of the message that it returns.</summary>
    public void AttachTo(ServerCallContext context, bool isWrite)
    {
        IsWrite = isWrite;
        context.GetHttpContext().Features.Set(this);
    }

    /// <summary>Sends the message as the next one of a stream. Nothing else may be written to the stream at the same time.</summary>
    public Task WriteAsync<T>(IServerStreamWriter<T> stream, T message, HttpContext context, CancellationToken cancellationToken)
        where T : class, IMessage =>
        ResetOnFailureAsync(context, () => stream is ResponseLines<T>
            ? LongJson.WriteLineAsync(this, message, context, cancellationToken)
            : LongProto.WriteAsync(this, message, context, cancellationToken));

    /// <summary>A field whose items are in the store.</summary>
    /// <param name="Number">The field number.</param>
    /// <param name="Item">The message type of the items.</param>
    /// <param name="List">The list, positioned before the field's first item.</param>
    /// <param name="Part">The number of items and their protobuf size.</param>
    internal sealed record StoredField(int Number, ItemMessage Item, StoredList List, ListPart Part);
}
