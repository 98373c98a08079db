namespace DEngine.Core.StateMachine.Durable;

/// <summary>A statement that is running on this node, or was slow on it.</summary>
/// <param name="Sql">The statement, without its values.</param>
/// <param name="Duration">How long it ran, or has been running.</param>
/// <param name="Age">The time since it ended, or null if it is running.</param>
internal sealed record StatementTime(string Sql, TimeSpan Duration, TimeSpan? Age);
