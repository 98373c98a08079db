using DEngine.Core.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>What the node and its service need of a key-value store, wherever its values lie.</summary>
internal interface IStore
{
    /// <summary>A restore replaces it. The loop's thread.</summary>
    StoreEngine Engine { get; }

    /// <summary>Called on the loop after a state with another revision has been published. It may take that state, and wake another thread.</summary>
    Action? OnChanged { get; set; }

    /// <summary>The newest published state, for all but its trees and values. Any thread.</summary>
    PublishedRoot Newest { get; }

    OpenViews Views { get; }

    /// <summary>Opens a view of the newest published state. Any thread.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    StoreView Open(ViewOptions options = ViewOptions.None);

    /// <summary>
    /// Frees the memory of the keys, values, history and leases, except for what open views hold. Until the next <see cref="Restore"/>, nothing may be applied
    /// or captured, and reads throw <see cref="StoreReleasedException"/>. The loop's thread, between runs.
    /// </summary>
    void Release();

    /// <inheritdoc cref="IStateMachine.BeginRestore"/>
    IStateRestore BeginRestore();

    /// <inheritdoc cref="IStateMachine.Restore"/>
    void Restore(IStateRestore restore, long appliedIndex);

    /// <summary>Does the evicting and cleaning that publishes have left, so that an idle store gives its memory back too. The loop's thread, between runs.</summary>
    void Tidy();

    /// <summary>
    /// Names the entries that the loop is about to apply, in this order, until the next publish; it may stop early. It changes no state and no reply. The store
    /// may fetch what they need, and keep their payloads.
    /// </summary>
    void Prepare(RaftLog log, long first, long last) => Engine.Prepare(log, first, last);

    /// <summary>Looks a key up if that takes no disk and cannot fail. Any thread.</summary>
    /// <param name="key">Any.</param>
    /// <param name="found">Null: the key does not exist.</param>
    /// <returns>False: the lookup needs a view.</returns>
    bool TryGetAtOnce(ReadOnlySpan<byte> key, out KeyValueRecord? found)
    {
        found = null;
        return false;
    }

    /// <summary>Runs a read in a view of its own. Any thread.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    /// <exception cref="IOException">A value is on a disk and cannot be read.</exception>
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
