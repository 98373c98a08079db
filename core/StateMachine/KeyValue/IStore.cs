using DEngine.Core.Log;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>What the node and its service need of a key-value store, wherever its values lie.</summary>
internal interface IStore
{
    /// <summary>A restore replaces it. The loop's thread.</summary>
    StoreEngine Engine { get; }

    /// <summary>Called on the loop after a state with another revision has been published. It may take that state, and wake another thread.</summary>
    Action? OnChanged { get; set; }

    /// <summary>
    /// Names the entries that the loop is about to apply, in this order, until the next publish; it may stop early. It changes no state and no reply. The store
    /// may fetch what they need, and keep their payloads.
    /// </summary>
    void Prepare(RaftLog log, long first, long last) => Engine.Prepare(log, first, last);

    /// <summary>Looks a key up if that takes no disk and cannot fail. False: it does. Any thread.</summary>
    bool TryGetAtOnce(ReadOnlySpan<byte> key, out ResidentRecord found)
    {
        found = default;
        return false;
    }

    /// <summary>Reads the newest published state, whose values can be loaded during the call only. Any thread.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    /// <exception cref="IOException">A value is on a disk and cannot be read.</exception>
    TResult Read<TArgument, TResult>(TArgument argument, Func<PublishedRoot, TArgument, TResult> read);

    /// <summary>Until it is disposed of, once, the values of every state that is read from now on can be loaded after the read. Any thread.</summary>
    /// <returns>Null: its records hold their values.</returns>
    StorePin? Pin() => null;

    /// <summary><see cref="Read"/> for a caller that never looks at the trees, which spares the writer its copies.</summary>
    TResult ReadChanges<TArgument, TResult>(TArgument argument, Func<PublishedRoot, TArgument, TResult> read) => Read(argument, read);
}

/// <summary>See <see cref="IStore.Pin"/>.</summary>
/// <param name="release">Ends it.</param>
/// <param name="isCostly">Any thread.</param>
internal sealed class StorePin(Action release, Func<bool> isCostly) : IDisposable
{
    /// <summary>It keeps so much that is dead on the disk that its holder should do without it.</summary>
    public bool IsCostly => isCostly();

    public void Dispose() => release();
}

/// <summary>A state machine that is a key-value store, or wraps one.</summary>
internal interface IStoreHolder : ICapturesForPurpose
{
    IStore? Store { get; }

    static IStore? StoreIn(IStateMachine? machine) => (machine as IStoreHolder ?? (machine as IMachineSetHolder)?.Set)?.Store;
}
