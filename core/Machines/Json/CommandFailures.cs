namespace DEngine.Core.StateMachine.Json;

/// <summary>Distinguishes the exceptions that fail a command from those that halt its state machine.</summary>
internal static class CommandFailures
{
    /// <summary>Returns whether an exception occurs on every node alike, as opposed to being specific to this process or its installation.</summary>
    public static bool IsDeterministic(Exception failure) => failure is not (OutOfMemoryException or InsufficientExecutionStackException
        or FileNotFoundException or FileLoadException or BadImageFormatException or TypeLoadException or TypeInitializationException or MissingMemberException);
}
