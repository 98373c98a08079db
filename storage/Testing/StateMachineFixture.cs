using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;

namespace DEngine.Testing;

/// <summary>
/// Tells <see cref="StateMachineConformance"/> how to create a state machine and generate its commands. Each fixture is used for one test case, which may use
/// several state machine instances at the same time.
/// </summary>
public abstract class StateMachineFixture : IDisposable
{
    /// <summary>
    /// Creates an empty state machine that is independent of all other instances. The suite disposes of it if it implements <see cref="IDisposable"/>.
    /// </summary>
    public abstract IStateMachine Create();

    /// <summary>
    /// Creates the state machine instance that a node would use after a restart. If the state machine uses files, override this method to give the new instance
    /// the directory of the stopped one.
    /// </summary>
    /// <param name="stopped">The previous instance, which has been disposed of.</param>
    public virtual IStateMachine Restart(IStateMachine stopped) => Create();

    /// <summary>
    /// Generates the next command, as a client would send it. Most commands should change the state, some should fail (for example, on an unmet condition or a
    /// missing item), and a few hundred of them should affect the same items repeatedly. Others should add items, so that a snapshot grows to several
    /// pieces. The same random sequence must produce the same commands.
    /// </summary>
    /// <param name="random">The only source of randomness that the method may use. Pass it by reference to any helper methods.</param>
    public abstract byte[] MakeCommand(ref DeterministicRandom random);

    /// <summary>Gets invalid commands that the state machine must reply to without changing its state. The default is an empty list.</summary>
    /// <remarks>
    /// The suite cannot know which commands are invalid, so it adds none to this list. It always tests truncated and corrupted commands, for which every
    /// replica must return the same reply.
    /// </remarks>
    public virtual IReadOnlyList<byte[]> MalformedCommands => [];

    /// <summary>
    /// Gets a value that indicates whether the application calls <c>ProposeBatchAsync</c>. If so, the suites also apply commands that share one
    /// <see cref="ApplyContext.Index"/>. The default is false, because a state machine that gets no batches may rely on a new index for each command.
    /// </summary>
    public virtual bool UsesBatches => false;

    /// <summary>
    /// Returns a representation of everything that can currently be read from the state machine without sending it a command. Equal visible states must produce
    /// equal strings. The default implementation returns null, which means that commands are the only way to read the state machine. The suite
    /// may miss the loss of a value that appears neither here nor in a reply, so include times at full precision.
    /// </summary>
    public virtual string? ReadPublished(IStateMachine machine) => null;

    /// <summary>Releases any resources that the state machines have left behind, such as files.</summary>
    public virtual void Dispose() => GC.SuppressFinalize(this);
}

/// <summary>Represents a conformance test case for one requirement of <see cref="IStateMachine"/>.</summary>
/// <param name="Name">The name of the case, which states the requirement.</param>
/// <param name="Run">
/// Runs the case, and throws <see cref="ConformanceException"/> if it fails. It disposes of every state machine that it creates, but not of the fixture.
/// </param>
public sealed record StateMachineCase(string Name, Action<StateMachineFixture> Run)
{
    /// <summary>Returns the name of the test case.</summary>
    public override string ToString() => Name;
}
