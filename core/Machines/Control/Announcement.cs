using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Control;

/// <summary>Describes the state machines in a member's application.</summary>
/// <param name="Starts">
/// The number of times that the member has started. It makes each startup a new announcement, so that the member's state is compared again.
/// </param>
/// <param name="Machines">The state machines, by name.</param>
internal sealed record Announcement(uint Starts, SortedDictionary<string, MachineCode> Machines)
{
    public static Announcement Read(BinaryReader reader)
    {
        var read = new Announcement(reader.ReadUInt32(), new(StringComparer.Ordinal));
        foreach ((string name, MachineCode code) in reader.ReadList(() => (reader.ReadName(), MachineCode.Read(reader)))) read.Machines[name] = code;
        return read;
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(Starts);
        writer.WriteList(Machines, machine =>
        {
            writer.Write(machine.Key);
            machine.Value.Write(writer);
        });
    }

    public bool IsSameAs(Announcement other) => Starts == other.Starts && Fields.Write([], Write).AsSpan().SequenceEqual(Fields.Write([], other.Write));
}

/// <summary>
/// Indicates that a member's heap is nearly full, and that a state machine may be the cause. The default value means that there is no shortage.
/// </summary>
/// <param name="HeapBytes">The size limit of the member's heap.</param>
/// <param name="IsCertain">True if the state is known to be large, or false if it is still being measured.</param>
internal readonly record struct MemoryShortage(long HeapBytes, bool IsCertain);

/// <summary>Describes the code of one state machine, as a member's application announces it.</summary>
/// <param name="Version">The version that the code declares, or 0 if it declares none.</param>
/// <param name="Words">
/// The hashes of the names that the state machine's commands may use (command types, properties and enum values, together called words), in ascending
/// order. It is empty if the code does not list them.
/// </param>
/// <param name="Initial">The snapshot pieces of the initial state. It is empty if the initial state is not announced.</param>
internal sealed record MachineCode(int Version, List<uint> Words, List<byte[]> Initial)
{
    /// <summary>A marker that precedes the fields added in feature level 0.4. It is written at the position where earlier releases have the version.</summary>
    private const int FourthLevelMark = int.MinValue;

    /// <summary>A marker that precedes the fields added in feature level 0.9, which come before all others.</summary>
    private const int SeventhLevelMark = int.MinValue + 1;

    public static ImmutableSortedDictionary<string, string> NoDefaults { get; } = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    public static MachineCode None { get; } = new(0, [], []);

    /// <summary>See <see cref="Named.MemberDefaults.Declared"/>. Empty below feature level 0.4.</summary>
    public ImmutableSortedDictionary<string, string> Defaults { get; init; } = NoDefaults;

    /// <summary>The member's memory shortage. It always has the default value below feature level 0.4.</summary>
    public MemoryShortage Shortage { get; init; }

    /// <summary>See <see cref="Named.NamedStateMachine.Build"/>. It is 0 below feature level 0.9.</summary>
    public ulong Build { get; init; }

    /// <summary>See <see cref="Named.MemberDefaults.StateMembers"/>. Empty below feature level 0.9, and for a custom state machine.</summary>
    public IReadOnlyList<uint> StateMembers { get; init; } = [];

    /// <summary>See <see cref="Durable.IDatabaseStateMachine.Library"/>. Empty below feature level 0.9.</summary>
    public string Library { get; init; } = "";

    public static MachineCode Read(BinaryReader reader)
    {
        int first = reader.ReadInt32();
        if (first != SeventhLevelMark) return ReadEarlierFields(first, reader);
        (ulong build, List<uint> members, string library) = (reader.ReadUInt64(), reader.ReadList(reader.ReadUInt32), reader.ReadString());
        return ReadEarlierFields(reader.ReadInt32(), reader) with { Build = build, StateMembers = members, Library = library };
    }

    private static MachineCode ReadEarlierFields(int first, BinaryReader reader)
    {
        if (first != FourthLevelMark) return ReadFrom(first);
        var shortage = new MemoryShortage(reader.ReadInt64(), reader.ReadBoolean());
        List<KeyValuePair<string, string>> defaults = reader.ReadList(() => KeyValuePair.Create(reader.ReadString(), reader.ReadString()));
        return ReadFrom(reader.ReadInt32()) with { Defaults = NoDefaults.AddRange(defaults), Shortage = shortage };

        MachineCode ReadFrom(int version) => new(version, reader.ReadList(reader.ReadUInt32), reader.ReadList(reader.ReadBlock));
    }

    public bool Knows(uint word) => Words.Count == 0 || Words.BinarySearch(word) >= 0;

    public void Write(BinaryWriter writer)
    {
        if (Build != 0 || StateMembers.Count > 0 || Library.Length > 0)
        {
            writer.Write(SeventhLevelMark);
            writer.Write(Build);
            writer.WriteList(StateMembers, writer.Write);
            writer.Write(Library);
        }

        if (!Defaults.IsEmpty || Shortage != default)
        {
            writer.Write(FourthLevelMark);
            writer.Write(Shortage.HeapBytes);
            writer.Write(Shortage.IsCertain);
            writer.WriteList(Defaults, member =>
            {
                writer.Write(member.Key);
                writer.Write(member.Value);
            });
        }

        writer.Write(Version);
        writer.WriteList(Words, writer.Write);
        writer.WriteList(Initial, piece => writer.WriteBlock(piece));
    }
}
