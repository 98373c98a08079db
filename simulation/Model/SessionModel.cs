using DEngine.Protocol.Access;

namespace DEngine.Simulation.Model;

/// <summary>The expected outcome of an entry.</summary>
/// <param name="Status">The name of the entry's status.</param>
/// <param name="Reply">The reply that the entry's client receives.</param>
internal sealed record ModelOutcome(string Status, byte[] Reply)
{
    public const string Applied = "Applied";

    public override string ToString() => $"{Status} {Convert.ToHexString(Reply)}";
}

/// <summary>Models client sessions (thesis §6.3) as a list in order of last use. It uses none of the engine's code.</summary>
internal sealed class SessionModel(StoreModel store, int sessionsMax, int window)
{
    private const int HeaderBytes = 24;

    private readonly List<Session> _byUse = [];
    private readonly HashSet<ulong> _given = [0];

    public int Count => _byUse.Count;

    /// <summary>Opens a session. The engine may choose any ID that it has not assigned before. The session belongs to the payload's user.</summary>
    public ModelOutcome Open(long index, ReadOnlySpan<byte> chosen, ReadOnlySpan<byte> payload = default)
    {
        if (chosen.Length != sizeof(ulong) || !_given.Add(BitConverter.ToUInt64(chosen))) return new("a new identity", []);
        if (Count == sessionsMax) _byUse.RemoveAt(0);
        long owner = CallerMark.Take(ref payload).LoginId;
        _byUse.Add(new Session(BitConverter.ToUInt64(chosen), index, 1, [], store.Access.CredentialIds.ContainsValue(owner) ? owner : 0));
        return new(ModelOutcome.Applied, chosen.ToArray());
    }

    public ModelOutcome Apply(long index, ReadOnlyMemory<byte> payload)
    {
        if (payload.Length < HeaderBytes) return new("Malformed", []);
        (ulong id, ulong sequence, ulong acknowledged) = (Number(0), Number(8), Number(16));
        ReadOnlyMemory<byte> command = payload[HeaderBytes..];
        if ((id == 0) != (sequence == 0) || acknowledged > sequence) return new("Malformed", []);
        if (id == 0) return new(ModelOutcome.Applied, store.Apply(index, command.Span));

        Session? session = _byUse.Find(known => known.Id == id);
        ReadOnlySpan<byte> body = command.Span;
        CallerMark caller = store.State.HasHistory ? CallerMark.Take(ref body) : default;

        // A user's session does not exist for another user or for an unauthenticated client. Each attempt of its owner gets a new mark.
        if (caller.Kind == CallerKind.SessionOwner && session is not null && session.Owner != caller.LoginId) return new("SessionExpired", new byte[8]);
        if (caller == default && store.Access.IsEnabled && session is { Owner: not 0 }) return new("SessionExpired", BitConverter.GetBytes(index));
        ReadOnlyMemory<byte> identity = caller.Kind == CallerKind.SessionOwner ? command[CallerMark.Size..] : command;
        if (session is not null && store.Access.LacksCaller(command.Span))
        {
            // The command may come from an unauthenticated client, so it leaves the session unchanged.
            return sequence >= session.First && session.Done.TryGetValue(sequence, out Done? before) && before.Command.Span.SequenceEqual(command.Span)
                ? new("Duplicate", before.Reply)
                : new("Malformed", store.Apply(index, command.Span));
        }

        _byUse.RemoveAll(known => known.Id == id);
        if (sequence == ulong.MaxValue && body.IsEmpty) return new(ModelOutcome.Applied, []);
        if (session is null) return new("SessionExpired", BitConverter.GetBytes(Count == 0 ? index : _byUse[0].LastUse));

        _byUse.Add(session = session with { LastUse = index, First = Math.Max(session.First, acknowledged) });
        if (sequence < session.First) return new("SequenceForgotten", []);
        if (sequence - session.First >= (ulong)window) return new("SessionWindowExceeded", []);
        if (session.Done.TryGetValue(sequence, out Done? done))
            return done.Command.Span.SequenceEqual(identity.Span) ? new("Duplicate", done.Reply) : new("SequenceReused", []);
        session.Done[sequence] = done = new Done(identity, store.Apply(index, command.Span));
        return new(ModelOutcome.Applied, done.Reply);

        ulong Number(int offset) => BitConverter.ToUInt64(payload.Span[offset..]);
    }

    private sealed record Session(ulong Id, long LastUse, ulong First, Dictionary<ulong, Done> Done, long Owner);

    private sealed record Done(ReadOnlyMemory<byte> Command, byte[] Reply);
}
