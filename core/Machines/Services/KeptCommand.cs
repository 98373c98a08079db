namespace DEngine.Core.StateMachine.Services;

/// <summary>A command that no caller sends: that of a timer, or the result of a call.</summary>
/// <param name="Key">Of the timer or the call.</param>
/// <param name="Message">The name of the timer's command, or of the call's request.</param>
/// <param name="Json">That command or request. Never changed.</param>
/// <param name="Outcome">Of the call; null: it is a timer.</param>
/// <param name="Body">The call's answer as JSON, or why it has failed as UTF-8. Never changed.</param>
internal sealed record KeptCommand(string Key, string Message, byte[] Json, CallOutcome? Outcome = null, ReadOnlyMemory<byte> Body = default)
{
    public bool IsTimer => Outcome is null;
}
