using DEngine.Protocol.Access;
using DEngine.Protocol.Log;
using DEngine.Protocol.Services;

namespace DEngine.Protocol.Client;

/// <summary>
/// An entry's payload, split into its layers: <c>[session][caller's mark][body]</c>. The optional mark identifies who sent the command. Any bytes can be
/// unwrapped. The body is empty if the entry is not a command, or if its session header is unreadable.
/// </summary>
internal readonly struct UnwrappedCommand
{
    private readonly ulong _sessionId, _sequence, _acknowledgedBelow;
    private readonly int _markStart, _bodyStart, _namedLength;
    private readonly CommandKind _commandKind;

    public UnwrappedCommand(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        (Kind, Payload, _markStart, _bodyStart) = (kind, payload, payload.Length, payload.Length);
        ReadOnlySpan<byte> rest = payload.Span;
        if (kind == EntryKind.RegisterSession) Caller = CallerMark.Take(ref rest);
        if (kind != EntryKind.Command || !SessionEnvelope.TryRead(rest, out SessionEnvelope envelope)) return;
        (HasEnvelope, _sessionId, _sequence, _acknowledgedBelow) = (true, envelope.SessionId, envelope.Sequence, envelope.AcknowledgedBelow);
        rest = envelope.Command;
        Caller = CallerMark.Take(ref rest);
        (_markStart, _bodyStart) = (SessionEnvelope.HeaderSize, payload.Length - rest.Length);
        var classified = ClassifiedCommand.Of(envelope.Command);
        (_commandKind, _namedLength) = (classified.Kind, classified.Named.Length);
    }

    public UnwrappedCommand(in Entry entry)
        : this(entry.Kind, entry.Payload)
    {
    }

    public EntryKind Kind { get; }

    public ReadOnlyMemory<byte> Payload { get; }

    /// <summary>Whether the entry is a command with a readable session header.</summary>
    public bool HasEnvelope { get; }

    /// <summary>The caller that sent the command or opened the session.</summary>
    public CallerMark Caller { get; }

    public SessionEnvelope Envelope => new(_sessionId, _sequence, _acknowledgedBelow, Marked);

    /// <summary>The body with the caller's mark in front, if there is one. A state machine gets these bytes.</summary>
    public ReadOnlySpan<byte> Marked => Payload.Span[_markStart..];

    public ReadOnlySpan<byte> Body => Payload.Span[_bodyStart..];

    /// <summary>What the command is for. Bytes that are not a command count as an empty one for the store.</summary>
    public ClassifiedCommand Classified => ClassifiedCommand.Restore(_commandKind, Payload.Span[^_namedLength..]);
}
