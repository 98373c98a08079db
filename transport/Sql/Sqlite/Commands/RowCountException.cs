namespace DEngine.Sqlite;

/// <summary>Rolls back a built-in command, because one of its statements did not affect the row that its sender expected.</summary>
/// <param name="step">The position of the statement in the command. It is part of the reply, so the sender always learns it.</param>
internal sealed class RowCountException(int step) : Exception($"Statement {step + 1} did not affect exactly one row.")
{
    public int Step => step;
}
