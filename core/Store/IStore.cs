using DEngine.Core.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The operations that the node and its request service need from a key-value store, regardless of where it keeps its values.</summary>
internal interface IStore
{
    /// <summary>The engine that executes commands. A restore replaces it. Use it only on the event loop.</summary>
    StoreEngine Engine { get; }

    /// <summary>
    /// Called on the event loop after a state with a different revision has been published. The callback may get that state and wake another thread.
    /// </summary>
    Action? OnChanged { get; set; }

    /// <summary>The newest published state. Its trees and values must not be read without a view. Thread-safe.</summary>
    PublishedRoot Newest { get; }

    OpenViews Views { get; }

    /// <summary>Opens a view of the newest published state. Thread-safe.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    StoreView Open(ViewOptions options = ViewOptions.None);

    /// <summary>
    /// Frees the memory of the keys, values, history and leases, except for what open views hold. Until the next <see cref="Restore"/>, nothing may be applied
    /// or captured, and reads throw <see cref="StoreReleasedException"/>. Call it only on the event loop, when everything applied has been published.
    /// </summary>
    void Release();

    /// <inheritdoc cref="IStateMachine.BeginRestore"/>
    IStateRestore BeginRestore();

    /// <inheritdoc cref="IStateMachine.Restore"/>
    void Restore(IStateRestore restore, long appliedIndex);

    /// <summary>
    /// Does the eviction and cleaning that earlier publishes deferred, so that an idle store also frees its memory. Call it only on the event loop, when
    /// everything applied has been published.
    /// </summary>
    void Tidy();

    /// <summary>
    /// Announces the entries that the event loop is about to apply, in order, before the next publish. The loop may stop early. The call affects neither the
    /// state nor any reply. The store may prefetch what the entries need, and keep their payloads.
    /// </summary>
    void Prepare(RaftLog log, long first, long last) => Engine.Prepare(log, first, last);

    /// <summary>Looks up a key if that needs no disk access and cannot fail. Thread-safe.</summary>
    /// <param name="key">The key to look up.</param>
    /// <param name="found">The record, or null if the key does not exist.</param>
    /// <returns>False if the lookup needs a view.</returns>
    bool TryGetWithoutView(ReadOnlySpan<byte> key, out KeyValueRecord? found)
    {
        found = null;
        return false;
    }

    /// <summary>Opens a view, runs a read in it, and closes it. Thread-safe.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    /// <exception cref="IOException">A value is on disk and cannot be read.</exception>
    TResult Read<TArgument, TResult>(TArgument argument, Func<PublishedRoot, TArgument, TResult> read, ViewOptions options = ViewOptions.None)
    {
        using StoreView view = Open(options);
        return read(view.Root, argument);
    }
}

/// <summary>A state machine that is a key-value store, or wraps one.</summary>
internal interface IStoreHolder : ICapturesForPurpose
{
    IStore? Store { get; }

    static IStore? StoreIn(IStateMachine? machine) => (machine as IStoreHolder)?.Store;
}
