using DEngine.Core.StateMachine;

namespace DEngine;

/// <summary>
/// Provides the time, IDs and random numbers for one command or migration of a <see cref="ReplicatedDatabase"/>. They are the same on every node. It is valid
/// only inside the handler.
/// </summary>
public sealed class DatabaseContext
{
    // Handlers do not get the engine's context, because its events would be delivered even if the command is rolled back.
    private readonly ApplyContext _entry;

    internal DatabaseContext(ApplyContext entry, int version) => (_entry, Version) = (entry, version);

    /// <summary>Gets the current version of the schema. In a migration, it is the version that the migration leads to.</summary>
    public int Version { get; }

    /// <summary>Gets the date and time of the command, as agreed by the voters' clocks. It can jump when those clocks are adjusted.</summary>
    public DateTimeOffset UtcNow => _entry.UtcNow;

    /// <summary>Gets the elapsed cluster time, which never decreases or jumps. Use it for durations.</summary>
    public TimeSpan Time => _entry.Time;

    /// <inheritdoc cref="ApplyContext.NewGuid"/>
    public Guid NewGuid() => _entry.NewGuid();

    /// <inheritdoc cref="ApplyContext.NextRandom(int)"/>
    public int NextRandom(int exclusiveMax) => _entry.NextRandom(exclusiveMax);

    /// <inheritdoc cref="ApplyContext.NextRandom()"/>
    public double NextRandom() => _entry.NextRandom();
}
