import FreshetProgram

Freshet.main()
