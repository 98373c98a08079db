using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>
/// Draws from a small world, so that values meet often: four nodes, two directories of each, two lines of lives that part after the first, and times that are
/// multiples of <see cref="Unit"/>.
/// </summary>
internal sealed class Chooser(DeterministicRandom random)
{
    public const int Nodes = 4;
    public const uint UnitMs = 10;

    private readonly DirectoryStamp[] _said = new DirectoryStamp[Nodes + 1];
    private DeterministicRandom _random = random;

    public static TimeSpan Unit => TimeSpan.FromMilliseconds(UnitMs);

    public static HistoryId History => new(0, 7, 7);

    public static NodeIdentity DirectoryOf(NodeId node) => new(100 + node.Value);

    public static NodeIdentity OtherDirectoryOf(NodeId node) => new(200 + node.Value);

    public static Incarnation Life(uint starts, bool isForked = false) => new(starts, isForked && starts > 1 ? 10 + starts : starts, FeatureLevel.First);

    public static DirectoryStamp Stamp(NodeIdentity directory, uint starts, bool isForked = false)
    {
        PastLives past = default;
        for (uint earlier = 1; earlier < starts; earlier++) past = past.After(Life(earlier, isForked));
        return new DirectoryStamp(directory, Life(starts, isForked), HistoryId.None, past);
    }

    public bool Chance(double probability) => _random.Chance(probability);

    public int Below(int count) => (int)_random.Next(count);

    public long Between(long min, long max) => _random.Between(min, max);

    public T OneOf<T>(params ReadOnlySpan<T> values) => values[Below(values.Length)];

    public TimeSpan Units(int min, int max) => new(Unit.Ticks * Between(min, max));

    public NodeId Node() => new((uint)Between(1, Nodes));

    public Incarnation AnyLife() => Life((uint)Between(1, 4), Chance(0.3));

    /// <summary>What a node says of its directory: often what it has said last.</summary>
    /// <param name="node">The sender.</param>
    /// <param name="history">The receiver's.</param>
    public DirectoryStamp StampOf(NodeId node, HistoryId history)
    {
        ref DirectoryStamp said = ref _said[node.Value];
        if (!said.Directory.IsNone && Chance(0.6)) return said;
        NodeIdentity directory = Chance(0.8) ? DirectoryOf(node) : OneOf(OtherDirectoryOf(node), OtherDirectoryOf(node), NodeIdentity.None);
        return said = Stamp(directory, (uint)Between(1, 4), Chance(0.3)) with
        {
            History = Chance(0.7) ? history : OneOf(HistoryId.None, new HistoryId(0, 8, 8)),
            ProtectsMs = UnitMs * OneOf(4u, 8u, 16u),
        };
    }
}
