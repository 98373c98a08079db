using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Provides named random streams. Each combination of concern, subject and ordinal has its own stream. Removing one decision from a run therefore changes no
/// other decision, which makes shrinking possible.
/// </summary>
/// <param name="seed">The run's seed.</param>
internal readonly struct RandomStreams(ulong seed)
{
    /// <summary>Returns the random stream for one decision.</summary>
    /// <param name="concern">The purpose of the decision.</param>
    /// <param name="subject">What the decision is about, such as a node, a client or a link.</param>
    /// <param name="ordinal">The number of the decision among those with the same concern and subject.</param>
    public DeterministicRandom Of(Concern concern, long subject = 0, long ordinal = 0)
    {
        ulong name = ((ulong)concern * 0x9E3779B97F4A7C15) + (ulong)subject;
        name = (name ^ (name >> 29)) * 0xBF58476D1CE4E5B9;
        name += (ulong)ordinal;
        return DeterministicRandom.For(seed, (name ^ (name >> 32)) * 0x94D049BB133111EB);
    }
}
