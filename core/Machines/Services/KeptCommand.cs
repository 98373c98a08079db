namespace DEngine.Core.StateMachine.Services;

/// <summary>A command that no caller sends: a timer's command, or the result of a call.</summary>
/// <param name="Key">The key of the timer or the call.</param>
/// <param name="Message">The name of the timer's command, or of the call's request.</param>
/// <param name="Json">The JSON of that command or request. It is never modified.</param>
/// <param name="Outcome">The outcome of the call, or null for a timer.</param>
/// <param name="Body">The call's response as JSON, or the reason for its failure as UTF-8. It is never modified.</param>
internal sealed record KeptCommand(string Key, string Message, byte[] Json, CallOutcome? Outcome = null, ReadOnlyMemory<byte> Body = default)
{
    public bool IsTimer => Outcome is null;
}
