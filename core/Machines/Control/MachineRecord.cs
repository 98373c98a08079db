using DEngine.Core.StateMachine.Locks;

namespace DEngine.Core.StateMachine.Control;

/// <summary>The information that the log holds about one state machine. It is the same on every node, regardless of which code the node runs.</summary>
internal sealed class MachineRecord
{
    /// <summary>Whether the state machine has received a command.</summary>
    public bool IsUsed { get; set; }

    /// <summary>
    /// The version of the code that is in effect in the cluster, the hashes of the names that its commands may use, the members of the state that
    /// replicas compare, and the default values of the stored members in all versions so far.
    /// </summary>
    public MachineCode Code { get; set; } = MachineCode.None;

    /// <summary>The total size of all the state machine's commands so far.</summary>
    public long Bytes { get; set; }

    public Comparison Comparison { get; private init; } = new();

    /// <summary>The halts that members have reported for their replicas, by node ID.</summary>
    public SortedDictionary<uint, Halt> Halts { get; } = [];

    /// <summary>The indexes of recently skipped commands, which are kept so that a request to skip one can be retried.</summary>
    public SortedSet<long> Skipped { get; } = [];

    /// <summary>The write lock of a database, or null if nothing has asked for it yet.</summary>
    public WriteLock? Lock { get; set; }

    /// <summary>The undecided cancellation of a database's command, or null if there is none.</summary>
    public Cancellation? Cancellation { get; set; }

    /// <summary>The IDs of the members that have reported that their backlog of a database's commands is full.</summary>
    public SortedSet<uint> FullBacklogs { get; } = [];

    public MigrationRecord Migrations { get; private set; } = new();

    /// <summary>Whether <see cref="WriteDatabasePart"/> has anything to store, which it never has below feature level 0.9.</summary>
    public bool HasDatabasePart => Lock is not null || Cancellation is not null || FullBacklogs.Count > 0 || !Migrations.IsBlank;

    /// <summary>Whether the record has nothing that a snapshot must store (U2).</summary>
    public bool IsBlank => !IsUsed && Halts.Count == 0;

    /// <summary>
    /// Takes the version, and the names that commands may use, from a member's code. The recorded default values stay, because data that was stored
    /// with them may still exist.
    /// </summary>
    public void TakeVersion(MachineCode code) =>
        Code = new MachineCode(code.Version, code.Words, []) { Defaults = Code.Defaults, Library = Code.Library };

    public static MachineRecord Read(BinaryReader reader)
    {
        var read = new MachineRecord
        {
            IsUsed = reader.ReadBoolean(),
            Code = MachineCode.Read(reader),
            Bytes = reader.ReadInt64(),
            Comparison = Comparison.Read(reader),
        };
        foreach ((uint node, Halt halt) in reader.ReadList(() => (reader.ReadUInt32(), new Halt(MachineFault.Read(reader), reader.ReadInt64()))))
            read.Halts[node] = halt;
        read.Skipped.UnionWith(reader.ReadList(reader.ReadInt64));
        return read;
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(IsUsed);
        Code.Write(writer);
        writer.Write(Bytes);
        Comparison.Write(writer);
        writer.WriteList(Halts, halt =>
        {
            writer.Write(halt.Key);
            halt.Value.Fault.Write(writer);
            writer.Write(halt.Value.SinceBytes);
        });
        writer.WriteList(Skipped, writer.Write);
    }

    public void ReadDatabasePart(BinaryReader reader)
    {
        Lock = reader.ReadBoolean() ? WriteLock.Read(reader) : null;
        Cancellation = reader.ReadBoolean() ? Cancellation.Read(reader) : null;
        FullBacklogs.UnionWith(reader.ReadList(reader.ReadUInt32));
        Migrations = MigrationRecord.Read(reader);
    }

    public void WriteDatabasePart(BinaryWriter writer)
    {
        writer.Write(Lock is not null);
        Lock?.Write(writer);
        writer.Write(Cancellation is not null);
        Cancellation?.Write(writer);
        writer.WriteList(FullBacklogs, writer.Write);
        Migrations.Write(writer);
    }

    /// <param name="Fault">The fault that the member has reported.</param>
    /// <param name="SinceBytes">The value of <see cref="Bytes"/> when the member first reported the halt. The member keeps all commands since then.</param>
    internal sealed record Halt(MachineFault Fault, long SinceBytes);
}
