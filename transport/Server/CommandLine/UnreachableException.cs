namespace DEngine.Server.CommandLine;

/// <summary>The exception that is thrown when the cluster gives no definite response. It results in exit code 3.</summary>
internal sealed class UnreachableException(string message, string code = UnreachableException.Unreachable) : Exception(message)
{
    public const string Unreachable = "unreachable";

    /// <summary>The error code for --json. It is one of <see cref="ErrorCodes"/> if the nodes have given a reason.</summary>
    public string Code { get; } = code;
}
