namespace DEngine.Storage.Identity;

/// <summary>Thrown when a data directory belongs to another node or another cluster. Nothing in it has been used or changed (Z8).</summary>
internal sealed class WrongDirectoryException : IOException
{
    public WrongDirectoryException(string message, DirectoryOwner found, DirectoryOwner expected, Exception? cause = null)
        : base(message, cause) => (Found, Expected) = (found, expected);

    /// <summary>The node that the directory belongs to.</summary>
    public DirectoryOwner Found { get; }

    /// <summary>The node that tried to use the directory.</summary>
    public DirectoryOwner Expected { get; }
}
