namespace DEngine.Configuration.Loading;

/// <summary>What a configuration is read for.</summary>
internal enum ReadingPurpose
{
    /// <summary>A node inside an application, which writes no text logs.</summary>
    Embedded,

    Server,

    /// <summary>As for the server, which is not started: nothing is made or written, and a certificate that other nodes would refuse is a mistake.</summary>
    Check,

    /// <summary>For a command on the directory of a stopped node, perhaps under another user: directories and certificates are neither made nor looked at.</summary>
    Offline,
}
