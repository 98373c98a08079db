using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>The reason why a replica has halted. The values are stored in the log, so never renumber them.</summary>
internal enum HaltKind : byte
{
    /// <summary>The code has failed on a command.</summary>
    Command = 1,

    /// <summary>The replica's replies or state differ from those that the cluster has agreed on.</summary>
    Differs = 2,

    /// <summary>The code has failed to save or publish its state.</summary>
    Save = 3,

    /// <summary>The code cannot read a saved state.</summary>
    Restore = 4,

    /// <summary>The application does not have the state machine, or does not have the required version of it.</summary>
    Outdated = 5,

    /// <summary>An operator has chosen a state that this replica does not have.</summary>
    Overruled = 6,

    /// <summary>The application gives a stored member a default value that differs from the cluster's. Used from feature level 0.4.</summary>
    ChangedDefault = 7,

    /// <summary>Another build has executed a command, and nothing confirms that this build gives it the same effect. Used from feature level 0.9.</summary>
    Unconfirmed = 8,

    /// <summary>A database's command needs another library than this node has (<see cref="LibraryRule"/>). Used from feature level 0.9.</summary>
    Library = 9,

    /// <summary>The replica has stopped a command for a <see cref="Cancellation"/>. Used from feature level 0.9.</summary>
    Canceled = 10,
}

/// <summary>Why a replica has halted.</summary>
/// <param name="Kind">The kind of halt, which determines what an operator can do about it.</param>
/// <param name="Index">The index of the entry at which the replica halted.</param>
/// <param name="Cause">A clause that names the entry, such as "its Apply threw ... at entry 7".</param>
internal sealed record MachineFault(HaltKind Kind, long Index, string Cause)
{
    private const int MessageLengthMax = 600;

    /// <summary>Replaces the kind of a <see cref="HaltKind.Command"/> fault whose <see cref="Digest"/> follows its cause.</summary>
    private const byte DigestMark = byte.MaxValue;

    /// <summary>The start of a stored <see cref="Cause"/>, from which <see cref="Read"/> recovers the <see cref="Detail"/>. Never reword it.</summary>
    private const string FilesCausePrefix = "its files cannot be used at entry ",
        RestoreCausePrefix = "its restored state may not be the old cluster's, because ";

    private const string FilesAdvice =
        "If the disk is full, free some space, and the node continues automatically. Otherwise, the node copies the state from a healthy replica. "
        + "If there is none, see \"Recovery\" in docs/guides/durable-state-machines.md.";

    /// <summary>The <see cref="Digest"/> of a state that could not be hashed. It confirms nothing.</summary>
    public const ulong NoDigest = 0;

    /// <summary>Advice that lists the possible reasons why replicas differ, starting with the most likely.</summary>
    public const string DivergenceAdvice =
        "Check the application's code for an Apply that uses a clock, random numbers or fields, "
            + "and for an Apply or initial state that was changed without a new "
        + "version. A changed JSON format of the state, such as another encoder or collection type, also causes this. Faulty RAM is the least likely cause.";

    /// <summary>Advice that explains why a default value must not change, and what to do instead.</summary>
    public const string KeepDefaults =
        "A member that has its default is not stored, so another default would change stored data. Put the old default back. "
        + "For another value, set the member in your code, such as in OnVersionRaised.";

    /// <summary>
    /// The <see cref="Replicas.FailureDigest"/> before the command that has failed. If a majority reports the same one, it confirms the earlier commands for
    /// the build that fixes the failure (U18). It is null for any other kind of halt, for an unconfirmed state, and below feature level 0.9.
    /// </summary>
    public ulong? Digest { get; init; }

    public HaltDetail Detail { get; init; }

    public static MachineFault OfFiles(HaltKind kind, long index, string suffix) =>
        new(kind, index, $"{FilesCausePrefix}{index}{suffix}") { Detail = HaltDetail.Files };

    public static MachineFault OfRestoredArchive(long index, string reason) =>
        new(HaltKind.Differs, index, RestoreCausePrefix + reason) { Detail = HaltDetail.RestoredArchive };

    public static MachineFault UnconfirmedAt(long index) => new(
        HaltKind.Unconfirmed, index,
        $"another build of the application has applied entry {index}, and no hash in the log confirms that this build gives it the same effect");

    public static MachineFault Read(BinaryReader reader)
    {
        byte first = reader.ReadByte();
        HaltKind kind = first == DigestMark ? HaltKind.Command : (HaltKind)first;
        if (!Enum.IsDefined(kind)) throw Fields.Unreadable();
        (long index, string cause) = (reader.ReadInt64(), reader.ReadString());
        return new MachineFault(kind, index, cause)
        {
            Digest = first == DigestMark ? reader.ReadUInt64() : null,
            Detail = cause.StartsWith(FilesCausePrefix, StringComparison.Ordinal) ? HaltDetail.Files
                : cause.StartsWith(RestoreCausePrefix, StringComparison.Ordinal) ? HaltDetail.RestoredArchive
                : kind == HaltKind.Command && cause.Contains($"({nameof(InvalidDataException)}:", StringComparison.Ordinal) ? HaltDetail.UnreadableCommand
                : HaltDetail.None,
        };
    }

    /// <summary>
    /// Formats an exception for use in a <see cref="Cause"/>. Its message may contain text from users, so control characters are replaced to prevent forged log
    /// lines.
    /// </summary>
    public static string Quote(Exception failure)
    {
        string message = failure is TypeInitializationException { InnerException: { } inner } ? $"{failure.Message} {inner.Message}" : failure.Message;
        return $"{failure.GetType().Name}: "
            + $"{string.Concat(message.Take(MessageLengthMax).Select(sign => char.IsControl(sign) || char.IsSurrogate(sign) ? ' ' : sign))}";
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(Digest is null ? (byte)Kind : DigestMark);
        writer.Write(Index);
        writer.Write(Cause);
        if (Digest is { } digest) writer.Write(digest);
    }

    /// <summary>Compares only what is stored, because a node reports its fault again until the one in the log equals it.</summary>
    public bool Equals(MachineFault? other) => other is not null && (Kind, Index, Cause, Digest) == (other.Kind, other.Index, other.Cause, other.Digest);

    public override int GetHashCode() => Index.GetHashCode();

    /// <summary>Returns a message that says what has happened and what to do.</summary>
    /// <remarks>The first sentence and the advice for a changed default can become a reply that replicas compare, so they must never be reworded.</remarks>
    public string Describe(string name, NodeId node) => $"The state machine \"{name}\" has halted on node {node.Value}: {Cause}. " + Kind switch
    {
        HaltKind.Command when Detail == HaltDetail.Files =>
            $"{FilesAdvice} Only if this command fails on all nodes, skip it: `dengine machine skip {name} {Index}` (SkipCommandAsync).",
        HaltKind.Command =>
            $"Fix the application's code and restart it, or skip the command on all nodes: `dengine machine skip {name} {Index}` (SkipCommandAsync).",
        HaltKind.Differs when Detail == HaltDetail.RestoredArchive =>
            "No data is lost. Restore to a point after the next full backup. "
            + "Or, unless the cause is a version upgrade or an adoption, run the first release of the "
            + "application that had that version. To continue with the state that this code computes from the restored commands, and verify it yourself: "
            + $"`dengine machine adopt {name} {node.Value}` (AdoptStateAsync).",
        HaltKind.Differs =>
            $"{DivergenceAdvice} The node copies the state from a healthy replica, unless the leader runs another build. "
            + "If it stays halted or halts again, roll its code back before you stop another node. "
            + "Only if no replica is healthy and this code is correct, copy its state to all nodes: "
            + $"`dengine machine adopt {name} {node.Value}` (AdoptStateAsync).",
        HaltKind.Save => "Its commands are kept. Fix the application's code and restart it.",
        HaltKind.Restore when Detail == HaltDetail.Files => FilesAdvice,
        HaltKind.Restore => "No data is lost. Run a version of the application that can read the state. A new member of a JSON state needs a default value.",
        HaltKind.Outdated => "No data is lost. Run a version of the application that has it.",
        HaltKind.Overruled => "The node copies the state from a healthy replica. If there is none, start the members that are down. Only if they are lost, "
            + $"copy this node's state to all nodes: `dengine machine adopt {name} {node.Value}` (AdoptStateAsync).",
        HaltKind.ChangedDefault => $"Nothing is lost. {KeepDefaults}",
        HaltKind.Unconfirmed =>
            "No data is lost. This can happen if the application is changed after a crash, a halt or a restore. Start any members that are down, because the "
            + "node copies the state from a healthy replica. If there is none, and the change does not affect what existing commands do, continue with this "
            + $"build: `dengine machine adopt {name} {node.Value}` (AdoptStateAsync). "
            + "Otherwise, run the previous build once on all nodes, and stop it gracefully.",
        HaltKind.Library =>
            "No data is lost. Run the same library on all nodes, by completing the update or undoing it. The node copies the state from a healthy replica. "
            + "If there is none, start this node once with the library that the entry needs. Or accept what this library computes, which can differ from "
            + $"what callers have seen: `dengine machine adopt {name} {node.Value}` (AdoptStateAsync).",
        HaltKind.Canceled =>
            "The database resumes when every member has stopped the command. If a member is down, or one has restarted or joined since the command was sent, "
            + $"skip it: `dengine machine skip {name} {Index}` (SkipCommandAsync).",
        _ => throw new InvariantViolationException($"unknown fault {Kind}"),
    };

    /// <summary>
    /// Returns the message for a cluster of one member without continuous backup, where the usual cause is that a developer has edited the code.
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="node">The only member.</param>
    /// <param name="directory">The node's data directory.</param>
    public string DescribeForDeveloper(string name, NodeId node, string directory)
    {
        if (Detail is HaltDetail.Files or HaltDetail.RestoredArchive) return Describe(name, node);
        string delete = $"you can instead delete the data directory {directory}, and lose all of its data.";
        bool isUnreadable = Kind is HaltKind.Restore or HaltKind.ChangedDefault || Detail == HaltDetail.UnreadableCommand;
        return Kind switch
        {
            HaltKind.Differs =>
                $"The state machine \"{name}\" has halted on node {node.Value}: its code has changed, or is not deterministic, so the commands up to entry "
                + $"{Index} no longer give the same results. No data is lost. Undo the change, start the application, and stop it gracefully before you "
                + $"change the code again. Or keep the new results: `dengine machine adopt {name} {node.Value}` (AdoptStateAsync). "
                + $"During development, {delete}",
            HaltKind.Unconfirmed =>
                $"The state machine \"{name}\" has halted on node {node.Value}: its code has changed after a crash or a restore, and no hash in the log "
                + $"confirms that entry {Index} still has the same effect. No data is lost. If the change does not affect what existing commands do, "
                + $"continue with this build: `dengine machine adopt {name} {node.Value}` (AdoptStateAsync). Otherwise, undo the change, start the "
                + $"application, and stop it gracefully before you change the code again. During development, {delete}",
            _ when isUnreadable => $"{Describe(name, node)} If the code has changed during development, {delete}",
            _ => Describe(name, node),
        };
    }
}
