namespace DEngine.Server.Tests.Faces;

/// <summary>The ways into a node. The cases of this folder reach each of them through <see cref="IKeyValueClient"/>.</summary>
public enum Face
{
    Embedded,
    Native,
    Http,

    /// <summary>etcd's API.</summary>
    Grpc,

    /// <summary>etcd's API as JSON.</summary>
    Gateway,
}
