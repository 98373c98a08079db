using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Plans;

/// <summary>Describes how the network delivers frames. Probabilities are in [0, 1].</summary>
internal sealed record NetworkPlan
{
    /// <summary>
    /// The kinds of peer messages that the protocol depends on. Faults can target all messages of one such kind. Digest messages are excluded, because a lost
    /// one is resent soon afterward.
    /// </summary>
    internal static readonly MessageKind[] PeerKinds = [.. Enum.GetValues<MessageKind>().Where(kind =>
        kind < MessageKind.ClientCommand
        && kind is not (MessageKind.DigestNotice or MessageKind.DigestReport or MessageKind.MemoryNotice or MessageKind.StateWanted
            or MessageKind.StateRequest or MessageKind.StateChunk or MessageKind.LoginNotice or MessageKind.ValueRequest or MessageKind.ValueAnswer
            or MessageKind.ArchiveNotice))];

    public required TimeSpan DelayMin { get; init; }

    public required TimeSpan DelayMax { get; init; }

    /// <summary>The probability that a frame is lost.</summary>
    public required double Loss { get; init; }

    /// <summary>The probability that a frame is delivered twice, either soon afterward or after elections have taken place.</summary>
    public required double Duplicate { get; init; }

    /// <summary>The probability that a frame is delayed by many times the usual delay, long enough to span elections.</summary>
    public required double Late { get; init; }

    /// <summary>The maximum delay of a late frame.</summary>
    public required TimeSpan LateMax { get; init; }

    /// <summary>The probability that a bit of a frame is flipped.</summary>
    public required double Corruption { get; init; }

    /// <summary>The bandwidth of a link in bytes per second, or 0 for no limit.</summary>
    public required long BytesPerSecond { get; init; }

    /// <summary>Whether the frames of a link stay in order, as on a TCP connection.</summary>
    public required bool KeepsOrder { get; init; }

    /// <summary>A kind of message whose frames are mostly delayed or duplicated, or null if no kind is singled out.</summary>
    public MessageKind? Harried { get; init; }

    /// <summary>
    /// Whether the connections of a terminated process are reset, unless its machine lost power. If false, the process just goes silent for its peers.
    /// </summary>
    internal bool ResetsPeers { get; init; }

    /// <summary>
    /// Whether heartbeats and their responses have their own connection, as between real nodes, so that they do not queue behind other frames.
    /// </summary>
    internal bool HeartbeatsOvertake { get; init; }

    internal static NetworkPlan Generate(ref DeterministicRandom random, long scale)
    {
        TimeSpan max = TimeSpan.FromMilliseconds(scale) * (0.2 + (2 * random.NextDouble()));
        bool keepsOrder = random.Chance(0.3);
        return new NetworkPlan
        {
            DelayMin = TimeSpan.FromMicroseconds(50),
            DelayMax = max,
            Loss = random.Chance(0.7) ? 0.15 * random.NextDouble() : 0,
            Duplicate = random.Chance(0.7) ? 0.3 * random.NextDouble() : 0,
            Late = keepsOrder || random.Chance(0.3) ? 0 : 0.1 * random.NextDouble(),
            LateMax = TimeSpan.FromMilliseconds(scale * 60),
            Corruption = random.Chance(0.2) ? 0.05 * random.NextDouble() : 0,
            BytesPerSecond = random.Chance(0.15) ? random.Between(200_000, 2_000_000) : 0,
            KeepsOrder = keepsOrder,
            Harried = random.Chance(0.3) ? PeerKinds[(int)random.Next(PeerKinds.Length)] : null,
        };
    }
}
