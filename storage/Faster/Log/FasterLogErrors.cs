using DEngine.Core.Persistence;

namespace DEngine.Storage.Faster.Log;

/// <summary>
/// Creates the exceptions for a log that <see cref="FasterLogStorage"/> cannot open. Each says where the problem is, what it is, and what to do (D5).
/// </summary>
internal static class FasterLogErrors
{
    private const string Advice =
        $"Durable data may be lost, so this node must not vote or acknowledge writes with what remains. Its log has not been changed. {ResetAdvice.Text}";

    public static StorageDamagedException Commit(string file) =>
        new($"{file} is corrupted where the latest commit may be stored, so this node cannot determine how much of the log was durable, or which node it voted "
            + $"for. {Advice}");

    public static StorageDamagedException NoCommit(string file, string segment) =>
        new($"{file} is missing, although log files exist ({segment}), so this node cannot determine how much of the log was durable. {Advice}");

    public static StorageDamagedException Missing(string file, long bytes, long length) =>
        new($"{file} is {(length < 0 ? "missing" : $"truncated to {length} bytes")}, although its first {bytes} bytes were durable. {Advice}");

    public static StorageDamagedException Record(long address, long nextIndex, long lastIndex) =>
        new($"The FASTER log is corrupted at address {address}: the data after index {nextIndex - 1} cannot be read, although entries up to {lastIndex} were "
            + $"durable. {Advice}");
}
