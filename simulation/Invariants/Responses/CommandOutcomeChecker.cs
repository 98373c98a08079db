using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Compares what clients are told about their commands with the committed log. A response names the entry that it came from, and that entry must be the
/// command. A command that was reported as failed must never be applied. This detects immediately what a history would reveal only when a client later reads
/// the key.
/// </summary>
internal sealed class CommandOutcomeChecker(CommittedBranches branches)
{
    private readonly Dictionary<uint, string> _failed = [];
    private readonly Dictionary<uint, long> _committed = [];

    /// <summary>Checks single attempts, while this class checks the final outcome of an operation.</summary>
    public RejectionChecker Rejections { get; } = new();

    /// <summary>Checks a response that tells a client that its command was applied.</summary>
    /// <param name="client">The client's name, for error messages.</param>
    /// <param name="command">The encoded command.</param>
    /// <param name="index">The index of the entry that the response names.</param>
    /// <returns>The branch that the response came from.</returns>
    public CommittedStates OnApplied(string client, ReadOnlyMemory<byte> command, long index)
    {
        bool HasCommand(CommittedStates branch) =>
            index >= 1 && index <= branch.LastIndex && TryReadCommand(branch.EntryAt(index), out ReadOnlySpan<byte> there) && there.SequenceEqual(command.Span);
        if (branches.All.FirstOrDefault(HasCommand) is { } found) return found;
        CommittedStates states = branches.Current;
        if (index < 1 || index > states.LastIndex)
            throw new ViolationException($"CMD {client} has a response from entry {index}; only {states.LastIndex} are committed");
        throw new ViolationException($"CMD {client} has a response from entry {index}, which is not its command");
    }

    /// <summary>Checks that the reply which a client received for an entry matches the model's.</summary>
    public static void CheckReply(CommittedStates states, string client, ReadOnlySpan<byte> reply, long index)
    {
        ModelOutcome expected = states.At(index).Outcome;
        if (!reply.SequenceEqual(expected.Reply))
            throw new ViolationException($"STORE {client} has the reply {Convert.ToHexString(reply)} of entry {index}; the model says {expected}");
    }

    /// <summary>Returns the value that the command at <paramref name="index"/> found under a key, or null if the key did not exist.</summary>
    public static string? FoundBy(CommittedStates states, long index, string key) =>
        states.At(index - 1).Records.TryGetValue(StoreModel.Text(Encoding.UTF8.GetBytes(key)), out ModelRecord? found)
            ? Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(found.Value))
            : null;

    /// <summary>Records that a client was told that its command has definitely not been applied.</summary>
    /// <param name="client">The client's name, for error messages.</param>
    /// <param name="command">The encoded command, which must be unique within the run.</param>
    public void OnFailed(string client, ReadOnlySpan<byte> command)
    {
        uint name = Crc32C.Compute(command);
        _failed[name] = client;
        if (_committed.TryGetValue(name, out long index)) Check(client, index);
    }

    /// <summary>Records a committed entry, and checks it against the commands that were reported as failed.</summary>
    public void OnCommitted(in Entry entry)
    {
        if (!TryReadCommand(entry, out ReadOnlySpan<byte> command)) return;
        uint name = Crc32C.Compute(command);
        _committed.TryAdd(name, entry.Index);
        if (_failed.TryGetValue(name, out string? client)) Check(client, entry.Index);
    }

    /// <summary>Rebuilds the index of commands when the cluster continues on another branch. Only what is committed on that branch counts as applied.</summary>
    public void OnForked()
    {
        _committed.Clear();
        for (long index = 1; index <= branches.Current.LastIndex; index++) OnCommitted(branches.Current.EntryAt(index));
    }

    /// <summary>
    /// Checks a committed command that was reported as failed. The report is correct if the command's session rejected it when it was applied.
    /// </summary>
    private void Check(string client, long index)
    {
        if (branches.Current.At(index).Outcome.Status == ModelOutcome.Applied)
            throw new ViolationException($"CMD {client} was notified that its command had failed, but it is applied as entry {index}");
    }

    private static bool TryReadCommand(in Entry entry, out ReadOnlySpan<byte> command)
    {
        command = default;
        if (entry.Kind != EntryKind.Command || !SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope)) return false;

        // The node adds the mark of a session's owner, so the client's command lacks it.
        command = envelope.Command;
        if (CallerMark.Take(ref command).Kind != CallerKind.SessionOwner) command = envelope.Command;
        return true;
    }
}
