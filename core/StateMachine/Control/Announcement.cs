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

/// <summary>What a program says of one of its state machines.</summary>
/// <param name="Version">0: none is declared.</param>
/// <param name="Words">Hashes of the words that its commands may use, ascending; empty: it does not say.</param>
/// <param name="Initial">The snapshot pieces of its initial state; empty: it does not say.</param>
internal sealed record MachineCode(int Version, List<uint> Words, List<byte[]> Initial)
{
    public static MachineCode None { get; } = new(0, [], []);

    public static MachineCode Read(BinaryReader reader) => new(reader.ReadInt32(), reader.ReadList(reader.ReadUInt32), reader.ReadList(reader.ReadBlock));

    public bool Knows(uint word) => Words.Count == 0 || Words.BinarySearch(word) >= 0;

    public void Write(BinaryWriter writer)
    {
        writer.Write(Version);
        writer.WriteList(Words, writer.Write);
        writer.WriteList(Initial, piece => writer.WriteBlock(piece));
    }
}
