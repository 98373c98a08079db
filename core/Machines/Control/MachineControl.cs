using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// A command about the application's state machines, from feature level 0.2 on. Members tell each other through the log what code they run and what it comes
/// to, so every node draws the same conclusions at the same entry, also in a replay.
/// </summary>
internal abstract record MachineControl
{
    /// <summary>The prefix of a state machine whose name is empty.</summary>
    public static ReadOnlySpan<byte> Prefix => [0xFF, 0xFF, 0xFF, 0xFF, 0];

    public static bool IsIn(ReadOnlySpan<byte> bytes) => bytes.StartsWith(Prefix);

    /// <returns>Null: the bytes are no control command.</returns>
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
        _ => throw Fields.Unreadable(),
    };

    /// <summary>A member says which state machines its program has, once after each start.</summary>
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

    /// <summary>A member's replica has halted; without a fault, it runs again.</summary>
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

    /// <summary>The leader asks every replica what it has come to at this entry.</summary>
    internal sealed record Check(string Name, bool WithState) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 3);
            writer.Write(WithState);
        }
    }

    /// <summary>A voter's answer to the <see cref="Check"/> at an index.</summary>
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

    /// <summary>An operator raises the version to the one that all members have.</summary>
    internal sealed record Raise(string Name) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer) => Begin(writer, 5);
    }

    /// <summary>An operator has every replica leave out the command at an index.</summary>
    internal sealed record Skip(string Name, long Index) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 6);
            writer.Write(Index);
        }
    }

    /// <summary>An operator declares one member's state the right one.</summary>
    internal sealed record Adopt(string Name, NodeId Node) : OfMachine(Name)
    {
        protected override void Write(BinaryWriter writer)
        {
            Begin(writer, 7);
            writer.Write(Node.Value);
        }
    }
}

/// <summary>The reply to an operator's <see cref="MachineControl"/>.</summary>
/// <param name="Version">The state machine's version afterwards.</param>
/// <param name="Refusal">Why nothing has happened; empty: it is done.</param>
internal readonly record struct ControlReply(int Version, string Refusal)
{
    public static ControlReply Read(ReadOnlySpan<byte> bytes) => Fields.Read(bytes, reader => new ControlReply(reader.ReadInt32(), reader.ReadString()));

    public byte[] ToBytes()
    {
        (int version, string refusal) = this;
        return Fields.Write([], writer =>
        {
            writer.Write(version);
            writer.Write(refusal);
        });
    }
}
