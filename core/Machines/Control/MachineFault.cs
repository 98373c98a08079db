using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>Why a replica has halted. The numbers are in the log: never renumber.</summary>
internal enum HaltKind : byte
{
    /// <summary>The code has failed on a command.</summary>
    Command = 1,

    /// <summary>Its replies or its state are not what the cluster has agreed on.</summary>
    Differs = 2,

    /// <summary>The code has failed to save or publish its state.</summary>
    Save = 3,

    /// <summary>The code cannot read a saved state.</summary>
    Restore = 4,

    /// <summary>The program lacks the state machine, or its version.</summary>
    Outdated = 5,

    /// <summary>An operator has chosen a state that this replica does not have.</summary>
    Overruled = 6,

    /// <summary>The program gives a stored member another default than the cluster's. From feature level 0.4 on.</summary>
    ChangedDefault = 7,
}

/// <summary>Why a replica has halted.</summary>
/// <param name="Kind">What an operator can do about it.</param>
/// <param name="Index">The entry at which it happened.</param>
/// <param name="Cause">A clause that names the entry, such as "its Apply threw ... at entry 7".</param>
internal sealed record MachineFault(HaltKind Kind, long Index, string Cause)
{
    private const int MessageLengthMax = 600;

    /// <summary>What is wrong with code whose replicas differ, the most likely first.</summary>
    public const string WhereToLook =
        "Look at the application's code: an Apply that uses a clock, random numbers or fields, or an Apply or initial state that was changed without a new "
        + "version. Suspect a machine's memory last.";

    /// <summary>Why a default must stay, and what to write instead.</summary>
    public const string KeepDefaults =
        "A member that has its default is not stored, so another default would change stored data. Put the old default back. "
        + "For another value, set the member in your code, such as in OnVersionRaised.";

    /// <summary>Begins the cause of a halt after a restore. That has no kind of its own, because a cluster below feature level 0.5 could not report one.</summary>
    public const string OfRestore = "its restored state may not be the old cluster's, because ";

    public static MachineFault Read(BinaryReader reader) => new(reader.ReadEnum<HaltKind>(), reader.ReadInt64(), reader.ReadString());

    /// <summary>An exception as part of a <see cref="Cause"/>. Its message may hold users' text, which must not forge lines of a log.</summary>
    public static string Quote(Exception failure)
    {
        string message = failure is TypeInitializationException { InnerException: { } inner } ? $"{failure.Message} {inner.Message}" : failure.Message;
        return $"{failure.GetType().Name}: {string.Concat(message.Take(MessageLengthMax).Select(sign => char.IsControl(sign) || char.IsSurrogate(sign) ? ' ' : sign))}";
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write((byte)Kind);
        writer.Write(Index);
        writer.Write(Cause);
    }

    /// <summary>What has happened, and what to do.</summary>
    public string Describe(string name, NodeId node) => $"The state machine \"{name}\" has halted on node {node.Value}: {Cause}. " + Kind switch
    {
        HaltKind.Command =>
            $"Mend the application's code and restart it, or leave the command out on all nodes: `dengine machine skip {name} {Index}` (SkipCommandAsync).",
        HaltKind.Differs when Cause.StartsWith(OfRestore, StringComparison.Ordinal) =>
            "Nothing is lost: restore a point behind the next full backup, or, unless the cause is a raise or an adoption, start the first release that had that version. "
            + $"To go on with what this code makes of all restored commands, and check that yourself: `dengine machine adopt {name} {node.Value}` (AdoptStateAsync).",
        HaltKind.Differs => $"{WhereToLook} The node takes the state from a member that runs. If it halts again, roll its code back before you stop "
            + $"another node. Only if no member runs, and this code is right, give its state to all: `dengine machine adopt {name} {node.Value}` (AdoptStateAsync).",
        HaltKind.Save => "Its commands are kept. Mend the application's code and restart it.",
        HaltKind.Restore => "Nothing is lost: run a version of the application that can read it. A new member of a JSON state needs a default value.",
        HaltKind.Outdated => "Nothing is lost: run a version of the application that has it.",
        HaltKind.Overruled => "The node takes the state from a member that runs. If none does, start the members that are down. Only if they are lost, "
            + $"give this node's state to all: `dengine machine adopt {name} {node.Value}` (AdoptStateAsync).",
        HaltKind.ChangedDefault => $"Nothing is lost. {KeepDefaults}",
        _ => throw new InvariantViolationException($"unknown fault {Kind}"),
    };
}
