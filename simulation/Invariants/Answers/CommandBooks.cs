using System.Text;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Answers;

/// <summary>
/// Compares what clients are told about their commands with the committed log: an answer names the entry that it is from, and that entry must be the command;
/// what was told to have failed must never be applied. Notices at once what a history shows only when a client reads the key later.
/// </summary>
internal sealed class CommandBooks(CommittedBranches branches)
{
    private readonly Dictionary<uint, string> _failed = [];
    private readonly Dictionary<uint, long> _committed = [];

    /// <summary>Checks single attempts, while this class checks the final outcome of an operation.</summary>
    public RejectionChecker Rejections { get; } = new();

    /// <summary>A client was told that its command has been applied.</summary>
    /// <param name="client">Whose, for people.</param>
    /// <param name="command">The bytes.</param>
    /// <param name="index">Of the entry that the answer names.</param>
    /// <returns>The branch that the answer is from.</returns>
    public CommittedStates OnApplied(string client, ReadOnlyMemory<byte> command, long index)
    {
        bool HasCommand(CommittedStates branch) =>
            index >= 1 && index <= branch.LastIndex && TryReadCommand(branch.EntryAt(index), out ReadOnlySpan<byte> there) && there.SequenceEqual(command.Span);
        if (branches.All.FirstOrDefault(HasCommand) is { } found) return found;
        CommittedStates states = branches.Current;
        if (index < 1 || index > states.LastIndex)
            throw new ViolationException($"CMD {client} has an answer from entry {index}; only {states.LastIndex} are committed");
        throw new ViolationException($"CMD {client} has an answer from entry {index}, which is not its command");
    }

    /// <summary>A client has the reply of an entry.</summary>
    public static void JudgeReply(CommittedStates states, string client, ReadOnlySpan<byte> reply, long index)
    {
        ModelOutcome expected = states.At(index).Outcome;
        if (!reply.SequenceEqual(expected.Reply))
            throw new ViolationException($"STORE {client} has the reply {Convert.ToHexString(reply)} of entry {index}; the model says {expected}");
    }

    /// <summary>What the command at an index has found under a key; null: nothing.</summary>
    public static string? FoundBy(CommittedStates states, long index, string key) =>
        states.At(index - 1).Records.TryGetValue(StoreModel.Text(Encoding.UTF8.GetBytes(key)), out ModelRecord? found)
            ? Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(found.Value))
            : null;

    /// <summary>A client was told that its command has certainly not been applied.</summary>
    /// <param name="client">Whose, for people.</param>
    /// <param name="command">The bytes; no other command of this run has the same.</param>
    public void OnFailed(string client, ReadOnlySpan<byte> command)
    {
        uint name = Crc32C.Compute(command);
        _failed[name] = client;
        if (_committed.TryGetValue(name, out long index)) Judge(client, index);
    }

    /// <summary>An entry has been committed.</summary>
    public void OnCommitted(in Entry entry)
    {
        if (!TryReadCommand(entry, out ReadOnlySpan<byte> command)) return;
        uint name = Crc32C.Compute(command);
        _committed.TryAdd(name, entry.Index);
        if (_failed.TryGetValue(name, out string? client)) Judge(client, entry.Index);
    }

    /// <summary>The cluster goes on on another branch: only what is committed there has been applied.</summary>
    public void OnForked()
    {
        _committed.Clear();
        for (long index = 1; index <= branches.Current.LastIndex; index++) OnCommitted(branches.Current.EntryAt(index));
    }

    /// <summary>A committed command may have been refused by its session when its turn came: then it did fail.</summary>
    private void Judge(string client, long index)
    {
        if (branches.Current.At(index).Outcome.Status == ModelOutcome.Applied)
            throw new ViolationException($"CMD {client} was told that its command had failed, and it is applied as entry {index}");
    }

    private static bool TryReadCommand(in Entry entry, out ReadOnlySpan<byte> command)
    {
        command = default;
        if (entry.Kind != EntryKind.Command || !SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope)) return false;
        command = envelope.Command;
        return true;
    }
}
