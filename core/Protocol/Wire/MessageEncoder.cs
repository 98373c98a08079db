using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Protocol.Wire;

/// <summary>
/// Encodes messages, and appends each one to a buffer as one frame. Allocates nothing once the buffer has grown. See docs/internals/wire-format.md for the
/// format.
/// </summary>
internal static class MessageEncoder
{
    /// <summary>The space reserved for the fields of a message. See <see cref="FrameFormat.MessageOverheadBytesMax"/>.</summary>
    private const int FieldBytesMax = FrameFormat.MessageOverheadBytesMax - FrameFormat.OverheadBytes;

    /// <summary>Writes a message and what is attached to it.</summary>
    public static void Write<TMessage>(FrameBuffer buffer, in TMessage message, in Attachment attachment = default)
        where TMessage : struct, IMessage<TMessage>
    {
        var body = new BodyWriter(buffer.Begin(TMessage.Kind, FieldBytesMax + TMessage.ExtraBytesMax));
        message.Write(ref body);
        buffer.Shorten(body.Remaining);
        if (!attachment.Bytes.IsEmpty) attachment.Bytes.CopyTo(buffer.Extend(attachment.Bytes.Length));
        (long previousIndex, int count) = body.Announced;
        Invariant.Holds(count == attachment.Entries.Length + attachment.MoreEntries.Length, "a message carries as many entries as it declares");
        if (count > 0) WriteEntries(buffer, attachment, previousIndex);
        buffer.End();
    }

    /// <summary>Writes a <see cref="ClientScan"/>.</summary>
    /// <param name="buffer">The destination buffer.</param>
    /// <param name="message">The header.</param>
    /// <param name="prefix">The prefix that the keys must start with, or empty for all keys.</param>
    /// <param name="hasAfter">Whether to start after <paramref name="after"/> instead of at the prefix.</param>
    /// <param name="after">The last key of the previous page. It is empty unless <paramref name="hasAfter"/> is true.</param>
    public static void Write(
        FrameBuffer buffer, in ClientScan message, ReadOnlySpan<byte> prefix, bool hasAfter = false, ReadOnlySpan<byte> after = default)
    {
        Invariant.Holds(hasAfter || after.IsEmpty, "an absent after-key is empty");
        var body = new BodyWriter(buffer.Begin(MessageKind.ClientScan, 8 + 1 + 4 + 1 + 4 + (long)prefix.Length + after.Length));
        body.UInt64(message.Id).Byte((byte)message.Consistency).Int32(message.Limit).Boolean(hasAfter).Int32(prefix.Length).Bytes(prefix).Bytes(after);
        buffer.End();
    }

    /// <summary>
    /// Begins a <see cref="ClientScanResult"/>, to which records are then added one by one. The returned writer has exclusive use of the buffer until it ends
    /// the frame.
    /// </summary>
    /// <param name="buffer">The destination buffer.</param>
    /// <param name="id">Id of the request.</param>
    public static ScanResultWriter BeginScanResult(FrameBuffer buffer, ulong id) => new(buffer, id);

    private static void WriteEntries(FrameBuffer buffer, in Attachment attachment, long previousIndex)
    {
        long bytes = 0;
        foreach (ref readonly Entry entry in attachment.Entries) bytes += entry.Size;
        foreach (ref readonly Entry entry in attachment.MoreEntries) bytes += entry.Size;
        var body = new BodyWriter(buffer.Extend(bytes));
        WriteHeaders(ref body, attachment.Entries, previousIndex);
        WriteHeaders(ref body, attachment.MoreEntries, previousIndex + attachment.Entries.Length);
        foreach (ref readonly Entry entry in attachment.Entries) body.Bytes(entry.Payload.Span);
        foreach (ref readonly Entry entry in attachment.MoreEntries) body.Bytes(entry.Payload.Span);
    }

    private static void WriteHeaders(ref BodyWriter body, ReadOnlySpan<Entry> entries, long previousIndex)
    {
        foreach (ref readonly Entry entry in entries)
        {
            Invariant.Holds(entry.Index == ++previousIndex, "entries are sent without gaps", entry.Index, previousIndex);
            body.Position(entry.Position).Int32(entry.Payload.Length).UInt32((uint)entry.Kind).UInt64(entry.Stamp.Value);
        }
    }
}
