using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Control;

/// <summary>The state machines of a member's program.</summary>
/// <param name="Starts">How often the member has started, so that each start is announced and its state compared anew.</param>
/// <param name="Machines">By name.</param>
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

    public bool IsSameAs(Announcement other) => Fields.Write([], Write).AsSpan().SequenceEqual(Fields.Write([], other.Write));
}

/// <summary>A member's heap is nearly full, and a state machine may be the cause. The default: it has room.</summary>
/// <param name="HeapBytes">The limit of that heap.</param>
/// <param name="IsCertain">The state is known to be large; false: it is being measured.</param>
internal readonly record struct MemoryShortage(long HeapBytes, bool IsCertain);

/// <summary>What a program says of one of its state machines.</summary>
/// <param name="Version">0: none is declared.</param>
/// <param name="Words">Hashes of the words that its commands may use, ascending; empty: it does not say.</param>
/// <param name="Initial">The snapshot pieces of its initial state; empty: it does not say.</param>
internal sealed record MachineCode(int Version, List<uint> Words, List<byte[]> Initial)
{
    /// <summary>Stands where releases before feature level 0.4 have the version, and precedes the fields that they lack.</summary>
    private const int FourthLevelMark = int.MinValue;

    public static ImmutableSortedDictionary<string, string> NoDefaults { get; } = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    public static MachineCode None { get; } = new(0, [], []);

    /// <summary>See <see cref="Named.MemberDefaults.Declared"/>. Empty below feature level 0.4.</summary>
    public ImmutableSortedDictionary<string, string> Defaults { get; init; } = NoDefaults;

    /// <summary>The default below feature level 0.4.</summary>
    public MemoryShortage Shortage { get; init; }

    public static MachineCode Read(BinaryReader reader)
    {
        int first = reader.ReadInt32();
        if (first != FourthLevelMark) return ReadFrom(first);
        var shortage = new MemoryShortage(reader.ReadInt64(), reader.ReadBoolean());
        List<KeyValuePair<string, string>> defaults = reader.ReadList(() => KeyValuePair.Create(reader.ReadString(), reader.ReadString()));
        return ReadFrom(reader.ReadInt32()) with { Defaults = NoDefaults.AddRange(defaults), Shortage = shortage };

        MachineCode ReadFrom(int version) => new(version, reader.ReadList(reader.ReadUInt32), reader.ReadList(reader.ReadBlock));
    }

    public bool Knows(uint word) => Words.Count == 0 || Words.BinarySearch(word) >= 0;

    public void Write(BinaryWriter writer)
    {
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
