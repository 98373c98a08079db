using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// A control command for the application's state machines, available from feature level 0.2. Members report through the log which code they run and which
/// digests it produces, so every node reaches the same conclusions at the same entry, even during a replay.
/// </summary>
internal abstract record MachineControl
{
    /// <summary>The prefix of every control command. It is the prefix that a state machine with an empty name would have.</summary>
    public static ReadOnlySpan<byte> Prefix => [0xFF, 0xFF, 0xFF, 0xFF, 0];

    public static bool IsIn(ReadOnlySpan<byte> bytes) => bytes.StartsWith(Prefix);

    /// <returns>The control command, or null if the bytes are not a valid one.</returns>
    public static MachineControl? TryRead(ReadOnlySpan<byte> command)
    {
        try
        {
            return IsIn(command) ? Fields.Read(command[Prefix.Length..], Read) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public byte[] ToBytes() => Fields.Write(Prefix, Write);

    protected abstract void Write(BinaryWriter writer);

    private static MachineControl Read(BinaryReader reader) => reader.ReadByte() switch
    {
        1 => new Announce(new NodeId(reader.ReadUInt32()), Announcement.Read(reader)),
        2 => new Report(reader.ReadName(), new NodeId(reader.ReadUInt32()), reader.ReadBoolean() ? MachineFault.Read(reader) : null),
        3 => new Check(reader.ReadName(), reader.ReadBoolean()),
        4 => new Result(reader.ReadName(), new NodeId(reader.ReadUInt32()), reader.ReadInt64(), CheckResult.Read(reader)),
        5 => new Raise(reader.ReadName()),
        6 => new Skip(reader.ReadName(), reader.ReadInt64()),
        7 => new Adopt(reader.ReadName(), new NodeId(reader.ReadUInt32())),
        8 => new AcceptEdit(reader.ReadName()),
        9 => new UseBuild(reader.ReadName(), reader.ReadUInt64(), reader.ReadInt64()),
        10 => new UseLock(reader.ReadName(), LockRequest.Read(reader) is { IsCommit: false } request ? request : throw Fields.Unreadable()),
        11 => new Cancel(reader.ReadName(), reader.ReadInt64()),
        12 => new CancelVote(reader.ReadName(), new NodeId(reader.ReadUInt32()), reader.ReadInt64(), reader.ReadBoolean()),
        13 => new ReportBacklog(reader.ReadName(), new NodeId(reader.ReadUInt32()), reader.ReadBoolean()),
        14 => new GetReply(reader.ReadName(), new LogPosition(reader.ReadInt64(), reader.ReadInt64())),
        15 => new AllowMigration(reader.ReadName()),
        _ => throw Fields.Unreadable(),
    };

    /// <summary>Announces the state machines in a member's application. A member sends it after each startup.</summary>
    internal sealed record Announce(NodeId Node, Announcement Program) : MachineControl
    {
        protected override void Write(BinaryWriter writer)
        {
            writer.Write((byte)1);
            writer.Write(Node.Value);
            Program.Write(writer);
        }
    }

    /// <summary>A command about one state machine.</summary>
    internal abstract record OfMachine(string Name) : MachineControl
    {
        protected void Begin(BinaryWriter writer, byte kind)
        {
            writer.Write(kind);
            writer.Write(Name);
        }
    }

    /// <summary>Reports that a member's replica has halted or, if the fault is null, that it is running again.</summary>
    internal sealed record Report(string Name, NodeId Node, MachineFault? Fault) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 2);
            writer.Write(Node.Value);
            writer.Write(Fault is not null);
            Fault?.Write(writer);
        }
    }

    /// <summary>A request from the leader that every replica compute its digests as of this entry.</summary>
    internal sealed record Check(string Name, bool WithState) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 3);
            writer.Write(WithState);
        }
    }

    /// <summary>A voter's response to the <see cref="Check"/> at an index.</summary>
    internal sealed record Result(string Name, NodeId Node, long CheckIndex, CheckResult Digests) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 4);
            writer.Write(Node.Value);
            writer.Write(CheckIndex);
            Digests.Write(writer);
        }
    }

    /// <summary>An admin request to upgrade the state machine to the newest version that all members have.</summary>
    internal sealed record Raise(string Name) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer) => Begin(writer, 5);
    }

    /// <summary>An admin request that every replica skip the command at an index.</summary>
    internal sealed record Skip(string Name, long Index) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 6);
            writer.Write(Index);
        }
    }

    /// <summary>An admin request that every replica adopt one member's state.</summary>
    internal sealed record Adopt(string Name, NodeId Node) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 7);
            writer.Write(Node.Value);
        }
    }

    /// <summary>A request from a cluster's only member to allow the commands that it has announced, without a new version. Needs feature level 0.8.</summary>
    internal sealed record AcceptEdit(string Name) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer) => Begin(writer, 8);
    }

    /// <summary>
    /// A leader's notice that its build applies the following commands, and replies to them. It counts only in that leader's term. Needs feature level 0.9.
    /// </summary>
    internal sealed record UseBuild(string Name, ulong Build, long Term) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 9);
            writer.Write(Build);
            writer.Write(Term);
        }
    }

    /// <summary>A request to a database's <see cref="WriteLock"/>, other than a commit. Needs feature level 0.9.</summary>
    internal sealed record UseLock(string Name, LockRequest Request) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 10);
            Request.Write(writer);
        }
    }

    /// <summary>A request to begin a <see cref="Cancellation"/> of the command at an index. Needs feature level 0.9.</summary>
    internal sealed record Cancel(string Name, long Index) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 11);
            writer.Write(Index);
        }
    }

    /// <summary>Says whether a member has finished or stopped the command of the <see cref="Cancellation"/> with an ID. Needs feature level 0.9.</summary>
    internal sealed record CancelVote(string Name, NodeId Node, long Id, bool HasFinished) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 12);
            writer.Write(Node.Value);
            writer.Write(Id);
            writer.Write(HasFinished);
        }
    }

    /// <summary>Reports that a member's backlog of commands is full, or no longer is. Needs feature level 0.9.</summary>
    internal sealed record ReportBacklog(string Name, NodeId Node, bool IsFull) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 13);
            writer.Write(Node.Value);
            writer.Write(IsFull);
        }
    }

    /// <summary>Asks the leader for the reply that its replica has given to an accepted command. It changes nothing. Needs feature level 0.9.</summary>
    internal sealed record GetReply(string Name, LogPosition Position) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 14);
            writer.Write(Position.Term);
            writer.Write(Position.Index);
        }
    }

    /// <summary>An admin request to let a skipped migration run again. Needs feature level 0.9.</summary>
    internal sealed record AllowMigration(string Name) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer) => Begin(writer, 15);
    }
}

/// <summary>The reply to an operator's <see cref="MachineControl"/>.</summary>
/// <param name="Version">The state machine's version after the command.</param>
/// <param name="Rejection">The reason why the command was rejected, or an empty string if it succeeded.</param>
internal readonly record struct ControlReply(int Version, string Rejection)
{
    public static ControlReply Read(ReadOnlySpan<byte> bytes) => Fields.Read(bytes, reader => new ControlReply(reader.ReadInt32(), reader.ReadString()));

    public byte[] ToBytes()
    {
        (int version, string rejection) = this;
        return Fields.Write([], writer =>
        {
            writer.Write(version);
            writer.Write(rejection);
        });
    }
}
