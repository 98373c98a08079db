using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Compares each definite rejection of an attempt with the committed log, even if the client never receives it or a retry succeeds. A retry can have the same
/// bytes as the rejected attempt, so a committed entry must be explained by an attempt that had arrived before the entry was first appended.
/// </summary>
internal sealed class RejectionChecker
{
    private readonly Dictionary<PayloadId, Retries> _byPayload = [];
    private readonly Dictionary<long, (Retries Retries, int Attempt)> _pending = [];
    private readonly Dictionary<LogPosition, (Retries Retries, int EarlierAttempts)> _uncommitted = [];

    /// <summary>Records that an attempt from a client's session has arrived at a node.</summary>
    public void OnAttempt(long request, int client, ReadOnlySpan<byte> payload)
    {
        if (IdOf(payload) is not { } id) return;
        if (!_byPayload.TryGetValue(id, out Retries? retries)) _byPayload.Add(id, retries = new Retries(client));
        _pending.Add(request, (retries, retries.Statuses.Count));
        retries.Statuses.Add(CommandStatus.Unknown);
    }

    public void OnResponded(long request, CommandStatus status)
    {
        if (!_pending.Remove(request, out (Retries Retries, int Attempt) asked)) return;
        asked.Retries.Statuses[asked.Attempt] = status;
        Check(asked.Retries);
    }

    /// <summary>Records an entry that has been appended for the first time in any log.</summary>
    public void OnAppended(in Entry entry)
    {
        if (entry.Kind == EntryKind.Command && IdOf(entry.Payload.Span) is { } id && _byPayload.TryGetValue(id, out Retries? retries))
            _uncommitted[entry.Position] = (retries, retries.Statuses.Count);
    }

    /// <param name="position">The committed entry.</param>
    /// <param name="hasEffect">False if its session has rejected it, or has recognized it as a retry.</param>
    public void OnCommitted(LogPosition position, bool hasEffect)
    {
        if (!_uncommitted.Remove(position, out (Retries Retries, int EarlierAttempts) appended)) return;
        appended.Retries.Entries.Add((position, appended.EarlierAttempts, hasEffect));
        Check(appended.Retries);
    }

    private static void Check(Retries retries)
    {
        foreach ((LogPosition position, int earlierAttempts, bool hasEffect) in retries.Entries)
        {
            IEnumerable<CommandStatus> statuses = retries.Statuses.Take(earlierAttempts);
            if (statuses.Any(status => Explains(status, hasEffect))) continue;
            throw new ViolationException(
                $"CMD an attempt of client {retries.Client} is {(hasEffect ? "applied" : "committed")} as entry {position}, "
                + $"although every attempt before that entry was rejected: {string.Join(", ", statuses)}");
        }
    }

    private static bool Explains(CommandStatus status, bool hasEffect) => status switch
    {
        CommandStatus.Applied or CommandStatus.Unknown => true,

        // These promise that the attempt was never proposed. The other rejections can come from applying it.
        CommandStatus.NoLeader or CommandStatus.Overloaded or CommandStatus.StorageFull => false,
        _ => !hasEffect,
    };

    /// <summary>Returns null for a command without a session, because another sender may use the same bytes.</summary>
    private static PayloadId? IdOf(ReadOnlySpan<byte> payload) => SessionEnvelope.TryRead(payload, out SessionEnvelope envelope) && envelope.SessionId != 0
        ? new PayloadId(envelope.SessionId, envelope.Sequence, Crc32C.Compute(payload))
        : null;

    private readonly record struct PayloadId(ulong Session, ulong Sequence, uint Checksum);

    /// <summary>The attempts that have the same bytes, in order of arrival, and the committed entries with those bytes.</summary>
    private sealed record Retries(int Client)
    {
        public List<CommandStatus> Statuses { get; } = [];

        public List<(LogPosition Position, int EarlierAttempts, bool HasEffect)> Entries { get; } = [];
    }
}
