namespace DEngine.Server.CommandLine;

/// <summary>No certain answer: exit code 3.</summary>
internal sealed class UnreachableException(string message, string code = UnreachableException.Unreachable) : Exception(message)
{
    public const string Unreachable = "unreachable";

    /// <summary>For --json: one of <see cref="ErrorCodes"/> where the nodes have given a reason.</summary>
    public string Code { get; } = code;
}
