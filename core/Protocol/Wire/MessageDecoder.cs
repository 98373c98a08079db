using System.Buffers.Binary;
using System.Numerics;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Protocol.Wire;

/// <summary>
/// Decodes frames and passes the messages to a handler. It keeps no connection state. For any input, it either calls the handler once or returns an error, and
/// it never throws. Nothing is allocated until the counts have been checked against the available bytes. One decoder can serve any number of connections on one
/// thread. A handler must not call back into the decoder that is calling it.
/// </summary>
internal sealed partial class MessageDecoder
{
    /// <summary>The maximum length of the entry array that is kept between frames. A larger array is released after the frame that needed it.</summary>
    private const int EntriesKeptMax = 16 * 1024;

    private Entry[] _entries = new Entry[64];

    /// <summary>Holds the short commands of the decoded entries.</summary>
    internal PayloadSlabs Slabs { get; } = new();

    /// <summary>The highest term that a peer's message may contain.</summary>
    public long TermMax { get; set; } = BodyReader.NumberMax;

    /// <summary>The latest time that an entry from a peer may have.</summary>
    public TimeSpan TimeMax { get; set; } = EntryStamp.TimeMax;

    /// <summary>Decodes a message between nodes.</summary>
    /// <param name="frame">One complete frame, as found by <see cref="FrameParser"/>. Its checksums are not verified again.</param>
    /// <param name="handler">Called once if, and only if, <see cref="DecodeError.None"/> is returned.</param>
    public DecodeError DecodePeerMessage<THandler>(ReadOnlySpan<byte> frame, ref THandler handler)
        where THandler : struct, IPeerMessageHandler, allows ref struct
    {
        DecodeError error = Open(frame, out MessageKind kind, out BodyReader body, TermMax, TimeMax);
        if (error != DecodeError.None) return error;
        return kind switch
        {
            MessageKind.AppendRequest => Read<AppendRequest, THandler>(ref body, ref handler),
            MessageKind.AppendAccepted => Read<AppendAccepted, THandler>(ref body, ref handler),
            MessageKind.AppendRejected => Read<AppendRejected, THandler>(ref body, ref handler),
            MessageKind.Heartbeat => Read<Heartbeat, THandler>(ref body, ref handler),
            MessageKind.HeartbeatResponse => Read<HeartbeatResponse, THandler>(ref body, ref handler),
            MessageKind.SnapshotChunk => Read<SnapshotChunk, THandler>(ref body, ref handler),
            MessageKind.SnapshotProgress => Read<SnapshotProgress, THandler>(ref body, ref handler),
            MessageKind.DigestNotice => Read<DigestNotice, THandler>(ref body, ref handler),
            MessageKind.DigestReport => Read<DigestReport, THandler>(ref body, ref handler),
            MessageKind.RecoveryNotice => Read<RecoveryNotice, THandler>(ref body, ref handler),
            MessageKind.IdentityNotice => Read<IdentityNotice, THandler>(ref body, ref handler),
            MessageKind.MemoryNotice => Read<MemoryNotice, THandler>(ref body, ref handler),
            MessageKind.StateWanted => Read<StateWanted, THandler>(ref body, ref handler),
            MessageKind.PreVoteRequest => Read<PreVoteRequest, THandler>(ref body, ref handler),
            MessageKind.PreVoteResponse => Read<PreVoteResponse, THandler>(ref body, ref handler),
            MessageKind.VoteRequest => Read<VoteRequest, THandler>(ref body, ref handler),
            MessageKind.VoteResponse => Read<VoteResponse, THandler>(ref body, ref handler),
            MessageKind.TimeoutNow => Read<TimeoutNow, THandler>(ref body, ref handler),
            MessageKind.StaleTerm => Read<StaleTerm, THandler>(ref body, ref handler),
            MessageKind.ReadIndexRequest => Read<ReadIndexRequest, THandler>(ref body, ref handler),
            MessageKind.ReadIndexResponse => Read<ReadIndexResponse, THandler>(ref body, ref handler),
            MessageKind.ForwardedCommand => Read<ForwardedCommand, THandler>(ref body, ref handler),
            MessageKind.ForwardedResult => Read<ForwardedResult, THandler>(ref body, ref handler),
            MessageKind.FillRequest => Read<FillRequest, THandler>(ref body, ref handler),
            MessageKind.FillAnswer => Read<FillAnswer, THandler>(ref body, ref handler),
            MessageKind.OrderRequest => Read<OrderRequest, THandler>(ref body, ref handler),
            MessageKind.OrderResponse => Read<OrderResponse, THandler>(ref body, ref handler),
            MessageKind.JoinProbe => Read<JoinProbe, THandler>(ref body, ref handler),
            MessageKind.StateRequest => Read<StateRequest, THandler>(ref body, ref handler),
            MessageKind.StateChunk => Read<StateChunk, THandler>(ref body, ref handler),
            MessageKind.ValueRequest => Read<ValueRequest, THandler>(ref body, ref handler),
            MessageKind.ValueAnswer => Read<ValueAnswer, THandler>(ref body, ref handler),
            MessageKind.ArchiveNotice => Read<ArchiveNotice, THandler>(ref body, ref handler),
            MessageKind.LoginNotice => Read<LoginNotice, THandler>(ref body, ref handler),
            _ => Reject(kind),
        };
    }

    private DecodeError Read<TMessage, THandler>(ref BodyReader body, ref THandler handler)
        where TMessage : struct, IPeerMessage<TMessage>
        where THandler : struct, IPeerMessageHandler, allows ref struct
    {
        if (!TryRead(ref body, out TMessage message)) return body.Error;
        if (body.EntryHeaders.IsEmpty)
        {
            handler.OnMessage(message, new Attachment(body.Attached));
            return DecodeError.None;
        }

        int count = ReadEntries(body.EntryHeaders, body.Attached);
        handler.OnMessage(message, new Attachment(_entries.AsSpan(0, count)));
        if (_entries.Length > EntriesKeptMax) _entries = new Entry[EntriesKeptMax];
        else _entries.AsSpan(0, count).Clear();
        return DecodeError.None;
    }

    private static bool TryRead<TMessage>(ref BodyReader body, out TMessage message)
        where TMessage : struct, IMessage<TMessage>
    {
        message = TMessage.Read(ref body);
        return body.End();
    }

    /// <summary>
    /// Decodes the attached entries, and returns their number. Each payload is copied, because it stays in the log after the frame is gone. Only commands go
    /// into slabs, because a configuration is kept for a long time.
    /// </summary>
    private int ReadEntries(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payloads)
    {
        int count = headers.Length / Entry.HeaderSize;
        if (count > _entries.Length) _entries = new Entry[BitOperations.RoundUpToPowerOf2((uint)count)];

        for (int i = 0; i < count; i++)
        {
            EntryHeader header = EntryHeader.Read(headers[(i * Entry.HeaderSize)..]);
            int payloadBytes = (int)header.PayloadBytes;
            ReadOnlyMemory<byte> payload =
                (EntryKind)header.Kind == EntryKind.Command ? Slabs.Copy(payloads[..payloadBytes]) : payloads[..payloadBytes].ToArray();
            _entries[i] = new Entry(header.Position, (EntryKind)header.Kind, payload, header.Stamp);
            payloads = payloads[payloadBytes..];
        }

        return count;
    }

    private static DecodeError Reject(MessageKind kind) => FrameFormat.IsKnown((byte)kind) ? DecodeError.UnexpectedKind : DecodeError.UnknownKind;

    private static DecodeError Open(
        ReadOnlySpan<byte> frame, out MessageKind kind, out BodyReader body, long termMax = BodyReader.NumberMax, TimeSpan? timeMax = null)
    {
        kind = default;
        body = default;
        if (frame.Length < FrameFormat.OverheadBytes) return DecodeError.Truncated;
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(frame);
        if (length != (uint)(frame.Length - FrameFormat.HeaderBytes)) return DecodeError.LengthMismatch;
        if (FeatureLevel.From(BinaryPrimitives.ReadUInt16LittleEndian(frame[FrameFormat.LevelOffset..])).IsNewer) return DecodeError.NewerLevel;
        if (frame[FrameFormat.ReservedOffset] != 0) return DecodeError.InvalidField;
        if (BinaryPrimitives.ReadUInt32LittleEndian(frame[FrameFormat.GroupOffset..]) != 0) return DecodeError.OtherGroup;
        kind = (MessageKind)frame[FrameFormat.KindOffset];
        body = new BodyReader(frame[FrameFormat.BodyOffset..], termMax, timeMax);
        return DecodeError.None;
    }
}
