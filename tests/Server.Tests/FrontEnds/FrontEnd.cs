namespace DEngine.Server.Tests.FrontEnds;

/// <summary>A node's front ends. The test cases in this folder use each of them through <see cref="IKeyValueClient"/>.</summary>
public enum FrontEnd
{
    Embedded,
    Native,
    Http,

    /// <summary>etcd's API.</summary>
    Grpc,

    /// <summary>etcd's API as JSON.</summary>
    Gateway,
}
