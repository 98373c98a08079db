using System.ComponentModel;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Engine;
using DEngine.Protocol.Messages;

namespace DEngine;

// Members from 0.1.0-preview. Their low overload priority ensures that every call that compiles without them still binds to the same member.
public sealed partial class EmbeddedEngine
{
    // C# cannot overload on a parameter's name, so "cancellation" is a nullable token. It is required, so that no other call becomes ambiguous.

    /// <summary>Starts a node from a file.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<EmbeddedEngine> StartAsync(string configPath, [Optional] EngineServices? services, CancellationToken? cancellation) =>
        StartAsync(configPath, services, cancellation ?? default);

    /// <summary>Starts a node from options.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<EmbeddedEngine> StartAsync(DEngineOptions options, [Optional] EngineServices? services, CancellationToken? cancellation) =>
        StartAsync(options, services, cancellation ?? default);

    /// <summary>Starts a node from a loaded configuration.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<EmbeddedEngine> StartAsync(ConfigurationResult configuration, [Optional] EngineServices? services, CancellationToken? cancellation) =>
        StartAsync(configuration, services, cancellation ?? default);

    /// <summary>Returns the current leader, and then every leader change.</summary>
    [Obsolete("Use LeaderChanges.WithCancellation(token)."), EditorBrowsable(EditorBrowsableState.Never)]
    public async IAsyncEnumerable<LeaderChange> WatchLeaderAsync([EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await foreach (LeaderChange change in LeaderChanges.WithCancellation(cancellation).ConfigureAwait(false)) yield return change;
    }

    /// <summary>Writes a backup with every write that was acknowledged before the call.</summary>
    [Obsolete("Use WriteSnapshotAsync(destination, cancellationToken: token)."), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public Task<long> WriteSnapshotAsync(Stream destination, CancellationToken cancellation) =>
        WriteSnapshotAsync(destination, ReadConsistency.Linearizable, cancellation);

    /// <summary>Makes a recovering node continue although acknowledged writes may be lost.</summary>
    /// <returns>False if this node is not recovering, in which case nothing was changed.</returns>
    /// <exception cref="InvalidRequestException">Another node may have a longer log, or the store would be empty. Nothing was changed.</exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    [Obsolete("Use AcceptLossAsync(cancellationToken: token). It throws InvalidRequestException where this returns false.")]
    [EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public async Task<bool> AcceptLossAsync(CancellationToken cancellation) =>
        await Parts.Losses.TryAcceptAsync(by: null, new PendingLossAcceptance(GiveUp: null), cancellation).ConfigureAwait(false) is not null;
}
