namespace DEngine.Configuration.Loading;

/// <summary>The purpose for which a configuration is read.</summary>
internal enum ReadingPurpose
{
    /// <summary>A node inside an application, which writes no text logs.</summary>
    Embedded,

    Server,

    /// <summary>
    /// Validation as for the server, but without starting it. Nothing is created or written, and a certificate that other nodes would reject is an error.
    /// </summary>
    Check,

    /// <summary>
    /// A command on the directory of a stopped node, which may run as another user. Directories and certificates are neither created nor checked.
    /// </summary>
    Offline,
}
